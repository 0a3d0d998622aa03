package link

import (
	"net/netip"
	"testing"
)

func FuzzARP(f *testing.F) {
	f.Add([]byte("\xff\xff\xff\xff\xff\xff\x02\x00\x00\x00\x00\x01\x08\x06\x00\x01\x08\x00\x06\x04\x00\x01\x02\x00\x00\x00\x00\x01\xc0\x00\x02\x0a\x00\x00\x00\x00\x00\x00\xc0\x00\x02\x0a"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if mac, addr := ParseClaim(b); addr.IsValid() && (!addr.Is4() || addr.IsUnspecified()) {
			t.Fatalf("%v %v", mac, addr)
		}
	})
}

// A switch or firewall may send any of these replies for a dead host.
func TestRepliesAreNoAnnouncements(t *testing.T) {
	four, _ := BuildFrames(ndMAC, netip.MustParseAddr("192.0.2.10"))
	if !announcesARP(four.Request) || announcesARP(four.Reply) {
		t.Error("ARP: only the request is an announcement")
	}
	six, _ := BuildND(ndMAC, ndAddr)
	reply := NDFrame(allNodesMAC, ndMAC, ndAddr, allNodes, ndAdvertise, 0x20000000, ndAddr, optTarget)
	if !announcesND(six.Request) || announcesND(reply) {
		t.Error("neighbour discovery: the reply to a probe is no announcement")
	}
}
