package main

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
)

// released is the commit of the oldest release that can share a cluster with this version.
const released = "d16bdda4"

// versions is where a machine gets both versions, each with what installs it. /tmp does not outlive a reboot.
const versions = "/var/tmp/versions"

// foundReleased founds the cluster anew with the released version on every node, as vagrant/node.sh of that version does it. Then it installs
// this version, which is not running yet. That belongs to no measurement: the released guard can lose its lease while an emulated machine copies files.
func foundReleased(l *world, _ string) error {
	dir, err := l.bothVersions()
	if err != nil {
		return err
	}
	err = l.eachNode(func(_ int, n string) error {
		return errors.Join(l.upload(n, dir, versions), l.root(n, "systemctl stop skein-lab-token 2>/dev/null; systemctl stop skein skein-guard; "+
			"rm -rf /var/lib/skein /etc/skein /tmp/scripts /tmp/packaging; cd "+versions+"/released && cp -r scripts packaging bin/skein vagrant/edge.hcl /tmp"))
	})
	if err != nil {
		return err
	}
	var members []string
	for i := range nodes {
		members = append(members, fmt.Sprintf("%s.%d", l.net, 11+i))
	}
	err = l.eachNode(func(_ int, n string) error {
		// The status succeeds once the cluster has formed.
		return l.root(n, "bash "+versions+"/released/vagrant/node.sh "+strings.Join(members, " ")+
			" && for i in $(seq 120); do skein status >/dev/null 2>&1 && exit; sleep 1; done; exit 1")
	})
	if err != nil {
		return err
	}
	return l.eachNode(func(_ int, n string) error {
		return l.root(n, versions+"/current/scripts/install --binary "+versions+"/current/bin/skein")
	})
}

// eachNode does something on all nodes at once.
func (l *world) eachNode(do func(i int, name string) error) error {
	errs := make([]error, len(nodes))
	var all sync.WaitGroup
	for i, n := range nodes {
		all.Go(func() { errs[i] = do(i, n) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// root runs a command as root.
func (l *world) root(host, command string) error {
	_, err := l.ssh(host, "sudo sh -c '"+command+"'")
	return err
}

// bothVersions returns a folder with the released version and with the one that the machines had from the beginning: their binaries, and what
// installs them.
func (l *world) bothVersions() (string, error) {
	top, err := exec.Command("git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return "", fmt.Errorf("the released version comes from the repository's history: %w", err)
	}
	dir := filepath.Join(l.dir, "versions")
	build := exec.Command("sh", "-ec", `cd "$1"; mkdir -p "$2/released" "$2/current/bin"
cp -r scripts packaging "$2/current"; cp bin/skein "$2/current/bin"
git archive $3 | tar x -C "$2/released"; cd "$2/released"
CGO_ENABLED=0 go build -trimpath -ldflags "-s -w -X main.release=$3" -o bin/skein ./cmd/skein`, "sh", strings.TrimSpace(string(top)), dir, released)
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w: %s", released, err, out)
	}
	return dir, nil
}

// upload brings both versions to a machine.
func (l *world) upload(host, from, to string) error {
	send := exec.Command("sh", "-c", `tar c -C "$1" current released/bin released/scripts released/packaging released/vagrant | gzip -1 |
ssh -F "$2" -o LogLevel=ERROR "$3" "sudo sh -c 'rm -rf $4; mkdir -p $4; tar xz -C $4'"`, "sh", from, l.config(), host, to)
	if out, err := send.CombinedOutput(); err != nil {
		return fmt.Errorf("upload to %s: %w: %s", host, err, out)
	}
	return nil
}
