package healthcheck

import (
	"net"
	"net/netip"
	"testing"

	"github.com/skeinlb/skein/config"
)

func TestACheckGoesToTheCheckAddress(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	at := netip.MustParseAddrPort(l.Addr().String())
	s := &config.Server{Name: "s", Address: netip.AddrPortFrom(at.Addr().Next(), at.Port())}
	c := &config.Config{Backends: []*config.Backend{{Name: "b", Check: &config.Check{Kind: config.CheckTCP}, Servers: []*config.Server{s}}}}
	if _, err := newProbe(Targets(c)[0])(t.Context()); err == nil {
		t.Error("the check passes at the server's own address, where nothing listens")
	}
	s.CheckAddress = at.Addr()
	if _, err := newProbe(Targets(c)[0])(t.Context()); err != nil {
		t.Error(err)
	}
}
