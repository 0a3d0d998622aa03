package filesync

import (
	"testing"

	"github.com/skeinlb/skein/config"
)

func TestOnlyAnEditOfAnOutdatedCopyRevertsSomething(t *testing.T) {
	const admin, other = "rule \"/admin/*\" { allow = \"203.0.113.0/24\" }\n", "rule \"/b/*\" { allow = \"192.0.2.0/24\" }\n"
	const small, large = "max_body = \"2MiB\"\n", "max_body = \"20MiB\"\n"
	site := func(lines string) *config.Config {
		conf, found := config.Parse("edge.hcl", []byte("site \"http://a.test\" {\nservers = \"127.0.0.1:1\"\n"+lines+"}\n"))
		if conf == nil {
			t.Fatal(found)
		}
		return conf
	}
	for _, c := range []struct {
		base, running, next string
		want                bool
	}{
		{"", admin, large, true},
		{"", admin, other, true},
		{admin, "", admin + large, true},
		{"", admin, admin + large, false},
		{"", admin, other + admin, false},
		{"", small, large, false},
		{"", "# a comment\n", large, false},
	} {
		if got := reverted(site(c.running), site(c.base), site(c.next)); (len(got) > 0) != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestOnlyAStartAfterAStopInTheSameBootIsARestart(t *testing.T) {
	dir := t.TempDir()
	for _, stoppedIn := range []string{BootID(), "an earlier boot"} {
		if err := noteStop(dir, stoppedIn); err != nil {
			t.Fatal(err)
		}
		if got := takeStop(dir, BootID()); got != (stoppedIn == BootID()) {
			t.Errorf("stopped in %q: got %v", stoppedIn, got)
		}
		if takeStop(dir, BootID()) {
			t.Error("the start after a crash counts as a restart")
		}
	}
}
