package importer

import (
	"bytes"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/importer/draft"
)

// instanceWith returns a keepalived.conf whose instance has further lines.
func instanceWith(lines string) string {
	return "vrrp_instance v {\ninterface eth0\nvirtual_router_id 7\nvirtual_ipaddress {\n192.0.2.10/24\n}\n" + lines + "\n}\n"
}

func TestAnImportHasAllThatAHostNeeds(t *testing.T) {
	const toFirst, toSecond = "\nunicast_peer {\n192.0.2.1\n}", "\nunicast_peer {\n192.0.2.2\n}"
	const listen = "listen web\nmode http\nserver a 192.0.2.21:80\n"
	both := []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")}
	for name, c := range map[string]struct {
		files      []string
		opts       Options
		has, lacks []string
	}{
		"unicast": {
			files: []string{instanceWith("priority 90\nadvert_int 2\nauthentication {\nauth_type PASS\nauth_pass hush\n}" + toSecond), instanceWith("priority 150" + toFirst)},
			opts:  Options{VRRP: true},
			has: []string{
				`members = ["192.0.2.1", "192.0.2.2"]`, `prefer = ["192.0.2.2", "192.0.2.1"] failback`,
				`router_id = 7 version = 2 priority = 89 interval = "2s" peers = ["192.0.2.1", "192.0.2.2"] password = secret("vrrp")`,
				`secret "vrrp" { file = "/etc/skein/secrets/vrrp" }`, "write the password into /etc/skein/secrets/vrrp",
			},
			lacks: []string{"hush", "node.hcl.", "decide", "admin", "own address"},
		},
		"one file with members": {
			files: []string{instanceWith("version 3" + toSecond)}, opts: Options{VRRP: true, Members: both},
			has: []string{`version = 3 priority = 99 peers = ["192.0.2.1", "192.0.2.2"]`}, lacks: []string{"decide"},
		},
		"one file without members": {files: []string{instanceWith(toSecond)}, opts: Options{VRRP: true}, has: []string{"`peers` lacks", "members = []"}},
		"a group that cannot be joined": {
			files: []string{instanceWith("mcast_dst_ip 224.0.0.99\nauthentication {\nauth_type AH\n}\nvirtual_ipaddress_excluded {\n192.0.2.11/24\n}")},
			opts:  Options{VRRP: true}, has: []string{"`decide`", "group 224.0.0.99", "cannot join", "would hold the others"},
		},
		"equal priorities": {files: []string{instanceWith(toSecond), instanceWith(toFirst)}, lacks: []string{"prefer", "failback", "vrrp {"}},
		"unknown hosts": {
			files: []string{instanceWith("priority 150"), instanceWith("")},
			has:   []string{"members = []", "into `members`", "again with --members"}, lacks: []string{"prefer =", "failback"},
		},
		"hosts that differ": {
			files: []string{instanceWith("priority 150"), instanceWith("notify_master /bin/up")}, opts: Options{Members: both, VRRP: true},
			has: []string{`prefer = ["192.0.2.1", "192.0.2.2"]`, "use node.hcl.192.0.2.2 as", "/bin/up"}, lacks: []string{"peers"},
		},
		"certificates": {
			files: []string{listen + "bind 192.0.2.1:443 ssl crt /a/site.pem crt /b\nstats enable"},
			has: []string{
				`certificate "site" { chain = "/a/site.pem" key = "/a/site.pem" }`, "copy /a/site.pem",
				`certificate "site-2" { chain = "/b/site.pem" key = "/b/site.pem.key" }`, `certificates = ["site", "*"]`,
				`admin = "192.0.2.1:7943"`, `configuration = "/etc/skein/edge.hcl"`, "skein dashboard",
			},
			lacks: []string{"cert import", "copy /b", "ocsp"},
		},
		"scripts": {
			files: []string{listen + "bind :80\ndefault-server check\nserver b 192.0.2.22:80\noption external-check\nexternal-check command /bin/probe"},
			has:   []string{`command = ["/bin/probe"`},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var files []File
			for i, text := range c.files {
				files = append(files, File{fmt.Sprint("file", i), []byte(text)})
			}
			c.opts.Node = true
			c.opts.List = func(dir string) []string {
				return map[string][]string{"/b": {"site.pem", "site.pem.key", "site.pem.ocsp"}}[dir]
			}
			c.opts.Read = func(path string) ([]byte, error) {
				if filepath.Dir(path) != "/b" {
					return nil, os.ErrNotExist
				}
				return nil, nil
			}
			res, err := Import(files, c.opts)
			if err != nil {
				t.Fatal(err)
			}
			all := string(res.Text) + strings.Join(res.Tasks, "\n")
			for _, f := range res.NodeFiles {
				all += "\n" + string(f.Data)
				if _, found := config.ParseNode(f.Name, f.Data); found.HasErrors() != bytes.Contains(f.Data, []byte("= []")) {
					t.Errorf("%s: got %v, want an error only without members", f.Name, found)
				}
			}
			for _, part := range slices.Concat(c.has, c.lacks) {
				if got := strings.Contains(strings.Join(strings.Fields(all), " "), part); got != slices.Contains(c.has, part) {
					t.Errorf("has %s: %v\n%s", part, got, all)
				}
			}
		})
	}
}

func TestWordsOfAVRRPBlockAreNotReportedAsDropped(t *testing.T) {
	text := "global_defs {\nvrrp_version 3\n}\n" +
		instanceWith("version 2\nadvert_int 1\ndebug 1\nunicast_src_ip 192.0.2.1\nunicast_peer {\n192.0.2.2\n}\nauthentication {\n}")
	for vrrp, want := range map[bool]int{true: 1, false: 8} {
		res, err := Import([]File{{"keepalived.conf", []byte(text)}}, Options{VRRP: vrrp})
		if err != nil {
			t.Fatal(err)
		}
		if got := notesOf(res, draft.Dropped); strings.Count(got, "\n") != want || !strings.Contains(got, "debug") {
			t.Errorf("with vrrp %v, want %d dropped lines, got\n%s", vrrp, want, got)
		}
	}
}
