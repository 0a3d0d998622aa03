package service

import (
	"os"
	"testing"
)

func TestHiddenPathsFollowTheInstalledUnit(t *testing.T) {
	const installed = "LoadState=loaded\nProtectHome=yes\nPrivateTmp=yes\n"
	for _, c := range []struct {
		properties, path string
		hidden           bool
	}{
		{"", "/root/site", true},
		{"", "/home/ann/site", false},
		{installed, "/home/ann/site", true},
		{installed, "/var/tmp", true},
		{installed, "/rooted", false},
		{installed + "ProtectHome=read-only", "/root/site", false},
		{installed + "BindReadOnlyPaths=/tmp/site:/tmp/site:rbind", "/tmp/site/a", false},
	} {
		if err := parseUnit(c.properties, "").checkVisible(c.path); (err != nil) != c.hidden {
			t.Errorf("%s with %q: got %v, want hidden %v", c.path, c.properties, err, c.hidden)
		}
	}
}

func TestTheSandboxAppliesToTheTargetsOfLinksAndToWrites(t *testing.T) {
	link := t.TempDir() + "/logs"
	if err := os.Symlink("/etc", link); err != nil {
		t.Fatal(err)
	}
	const installed = "LoadState=loaded\nProtectSystem=full\n"
	for properties, refused := range map[string]bool{installed: true, installed + "ReadWritePaths=-/etc": false, installed + "ProtectSystem=yes": false} {
		s := parseUnit(properties, "")
		if err := s.checkSandbox(link+"/access.log", true); (err != nil) != refused || s.checkSandbox(link, false) != nil {
			t.Errorf("%q: got %v, want refused = %v", properties, err, refused)
		}
	}
	if (unit{hidden: map[string]string{"/etc": "a setting"}}).checkSandbox(link, false) == nil {
		t.Error("a link into a hidden directory passes")
	}
}
