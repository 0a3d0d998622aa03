package node

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// What stops the new binary stops the former one in another process too, and then nobody serves. So the upgrade is refused before it begins.
func TestAnUpgradeThatNoProcessCouldFinishIsRefused(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	write := func(path, text string) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	const same = `advertise = "127.0.0.1"`
	for _, c := range []struct {
		name, says string
		harm       func(dir string) error
		want       error
		heirKnows  bool
	}{
		{name: "all is well", says: same},
		{name: "words of a newer version", says: same + "\nfuture = 1"},
		{name: "a port in use", says: fmt.Sprintf("%s\nport = %d", same, taken.Addr().(*net.TCPAddr).Port), want: errAddress},
		{name: "an address of another host", says: `advertise = "198.18.0.9"`, want: errAddress},
		{name: "the data was moved", says: same, harm: func(dir string) error { return os.Rename(dir, dir+".old") }, want: errData},
		{name: "the log was deleted", says: same, harm: func(dir string) error { return os.Remove(dir + "/raft.db") }, want: errData},
		{name: "the key is empty", says: same, harm: func(dir string) error { return os.Truncate(dir+"/node.key", 0) }, want: errData, heirKnows: true},
		{name: "the log cannot be written", says: same, harm: func(dir string) error {
			return errors.Join(os.Remove(dir+"/raft.db"), os.Mkdir(dir+"/raft.db", 0o700)) // permissions do not stop root
		}, want: errData, heirKnows: true},
	} {
		dir := t.TempDir()
		conf := &config.Node{Name: "lb1", DataDir: dir, Advertise: netip.MustParseAddr("127.0.0.1"), Port: config.DefaultPort, Role: config.Balancer}
		if _, err := Found(conf); err != nil {
			t.Fatal(err)
		}
		write(filepath.Join(clusterDir(conf), "raft.db"), "")
		n := &Node{plane: planeWith(lingering{}), conf: conf, machine: state.New(), drain: idleDrainer(), guard: &stillGuard{}, program: dir + "/next", file: dir + "/node.hcl"}
		n.addresses = func() []netip.Addr { return []netip.Addr{conf.Advertise} }
		write(n.program, fmt.Sprintf("#!/bin/bash\nprintf '{\"ready\":{\"version\":\"v9\",\"guard\":%d,\"level\":%d}}' >&3\nexec sleep 60\n", vip.Protocol, state.Level))
		write(n.file, fmt.Sprintf("name = \"lb1\"\ndata_dir = %q\n%s\n", dir, c.says))
		if c.harm != nil {
			if err := c.harm(clusterDir(conf)); err != nil {
				t.Fatal(err)
			}
		}
		h, err := n.readyHeir(t.Context())
		if h != nil {
			h.kill()
		}
		if !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", c.name, err, c.want)
		}
		if err := new(Inheritance).CanTake(conf); (err != nil) != c.heirKnows {
			t.Errorf("%s: the successor says %v", c.name, err)
		}
	}
}
