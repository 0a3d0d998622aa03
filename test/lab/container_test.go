//go:build e2e

package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// container is what an engine does for the manifests. $1 is the root, $2 the binary, $3 the data, $4
// the capabilities. Only setpriv needs the host's libraries.
const container = `
cd "$1"; mkdir -p proc dev usr lib lib64 var/lib/skein; touch skein dev/null
mount --bind . .; cd "$1"
mount --bind "$2" skein; mount --bind "$3" var/lib/skein; mount --bind /dev/null dev/null
for d in usr lib lib64; do [ ! -d /$d ] || mount --bind -o ro /$d $d; done
mount -t proc proc proc; mount --bind -o ro proc/sys proc/sys; mount -o remount,bind,ro .
hostname image
exec chroot . setpriv --no-new-privs --bounding-set "-all,$4" /skein agent --drain 2s`

// One host runs the Compose file and one the static pod, both with the files of cloud-init and with
// one host name.
func TestTheManifestsMakeACluster(t *testing.T) {
	if !lab.HostRoot() {
		t.Skip("a container needs root")
	}
	s := newListed(t, 2, "")
	find(t, "unshare", "setpriv")
	read := func(path string) string {
		text, err := os.ReadFile(path)
		s.must(err)
		return string(text)
	}
	s.daemon(s.nodes[1], 8080, nil)
	servers := strings.NewReplacer(`"198.51.100.21:8080", "198.51.100.22:8080"`, `"198.51.100.2:8080"`)
	files := regexp.MustCompile(`path: (\S+)\n.*\n +content: \|\n((?: {6}.*\n|\n)+)`).FindAllStringSubmatch(read("../../packaging/cloud-init.yaml"), -1)
	for _, file := range files {
		s.write("root"+file[1], servers.Replace(file[2]))
	}
	s.write("root/etc/skein/cluster.secret", strings.Repeat("s", 32))
	one := s.nodes[0]
	for i, manifest := range []string{"compose.yaml", "static-pod.yaml"} {
		n := s.nodes[i]
		added := regexp.MustCompile(`add: \[(.*)\]`).FindStringSubmatch(read("../../packaging/" + manifest))[1]
		log, err := os.Create(n.LogPath())
		s.must(err)
		defer log.Close()
		cmd := lab.Command("unshare", "--mount", "--uts", "--pid", "--fork", "--kill-child", "sh", "-ec", container, "-",
			filepath.Join(s.dir, "root"), *binary, n.Data, "+"+strings.ToLower(strings.ReplaceAll(added, ", ", ",+")))
		cmd.Env = append(os.Environ(), "SKEIN_USER="+fleet.User)
		cmd.Stderr = log
		_, err = n.Host.Start(cmd)
		s.must(err)
		if i == 0 {
			s.prints(one, s.nodes[1].Host.Addr.String()+": it does not respond", "status")
		}
	}
	s.serves(vip, 80, "lb2")
	s.prints(one, "sysctl -w net.ipv4.conf.all.arp_ignore=1", "status")
	s.prints(one, "host-198-18-", "node", "list")
	s.prints(one, "main process of a container", "node", "upgrade", "image")
	s.write("root/etc/skein/edge.hcl", "# changed\n"+servers.Replace(files[1][2]))
	s.prints(one, "is revision 2", "reload")
	s.write("root/etc/skein/node.hcl", files[0][2]+"max_connections = 5000\n")
	s.prints(one, "main process of a container", "reload", "--yes")
	s.until("the guard logs to standard error", func() bool { return strings.Contains(read(one.LogPath()), "could not be set") })
	if got := strings.Count(read(one.LogPath()), "could not be set"); got > 2 {
		t.Errorf("the sysctls of two interfaces were logged %d times", got)
	}
	s.must(one.Host.PowerOff())
	s.serves(vip, 80, "lb2")
}

// startFirst starts a node's agent as the first process of a container, with further flags of unshare.
func (s *listed) startFirst(n *fleet.Node, flags ...string) {
	if !lab.HostRoot() {
		s.t.Skip("a container needs root")
	}
	find(s.t, "unshare", "setsid")
	log, err := os.Create(n.LogPath())
	s.must(err)
	defer log.Close()
	flags = append(flags, "--pid", "--fork", "--kill-child", "--mount-proc", *binary, "agent", "--config", filepath.Join(n.Dir, "node.hcl"))
	cmd := lab.Command("unshare", flags...)
	cmd.Stderr = log
	_, err = n.Host.Start(cmd)
	s.must(err)
}

func (s *listed) prints(n *fleet.Node, want string, args ...string) {
	s.t.Helper()
	s.until(fmt.Sprint(args, " prints ", want), func() bool { return strings.Contains(fmt.Sprint(n.Skein(s.ctx, args...)), want) })
}

// A check leaves a process behind, and ends with a code of its own once that has left the table of
// processes. So the orphan must be reaped, and the check itself must be left to its owner.
func TestTheFirstProcessReapsOrphans(t *testing.T) {
	const script = `orphan=$(setsid sleep 0.1 >/dev/null & echo $!); while [ -e /proc/$orphan ]; do sleep 0.1; done; exit 42`
	s := newListed(t, 1, fmt.Sprintf("check \"orphan\" {\ncommand = [\"/bin/sh\", \"-c\", %q]\ntimeout = \"1m\"\n}\n", script))
	s.write("edge.hcl", `vip "public" { address = "198.51.100.10/24" }`)
	s.startFirst(s.nodes[0])
	s.prints(s.nodes[0], "exit status 42", "status")
}

func TestARootlessContainerIsNotAdvisedToAddCapabilities(t *testing.T) {
	s := newListed(t, 1, "")
	one := s.nodes[0]
	s.write("edge.hcl", "vip \"public\" { address = \"198.51.100.10/24\" }\nsite \"http://a.test\" {\nrespond { status = 200 }\n}\n")
	s.startFirst(one, "--user", "--map-root-user")
	s.prints(one, "permission denied", "status")
	s.prints(one, "lacks CAP_NET_RAW", "status")
	status := fmt.Sprint(one.Skein(s.ctx, "status"))
	if !strings.Contains(status, "runs in a user namespace") || regexp.MustCompile(`-> .*(CAP_|modprobe)`).MatchString(status) {
		t.Errorf("the advice cannot help in a user namespace:\n%s", status)
	}
}
