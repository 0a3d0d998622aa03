package node

import (
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/alarm"
)

func (n *Node) serviceSays(words string) bool {
	as := &alarm.List{}
	n.serviceAlarms(as)
	for _, a := range *as {
		if strings.Contains(a.What, words) {
			return true
		}
	}
	return false
}

// Another program has the admin port. Status says so until the port is free.
func TestAnAdminPortInUseIsAnAlarm(t *testing.T) {
	other, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	n := &Node{conf: &config.Node{Name: "lb1", Admin: netip.MustParseAddrPort(other.Addr().String())}}
	if l, err := n.listenAdmin(); err == nil {
		l.Close()
	}
	if !n.serviceSays("address already in use") {
		t.Error("there is no alarm")
	}
	n.conf.Admin = netip.MustParseAddrPort("127.0.0.1:0")
	l, err := n.listenAdmin()
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	if n.serviceSays("admin port") {
		t.Error("the alarm stays")
	}
}

// The same for the metrics port.
func TestAMetricsPortInUseIsAnAlarm(t *testing.T) {
	other, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	n := &Node{plane: planeWith(lingering{}), conf: &config.Node{Name: "lb1", Metrics: netip.MustParseAddrPort(other.Addr().String())}, log: slog.New(slog.DiscardHandler)}
	l := newLife(t.Context(), nil)
	defer l.close()
	n.serveMetrics(l)
	for _, want := range []bool{true, false} {
		for end := time.Now().Add(20 * time.Second); n.serviceSays("the metrics port is not open") != want; time.Sleep(5 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("alarm: %v, want %v", !want, want)
			}
		}
		other.Close()
	}
}
