package speaker

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/osrg/gobgp/v4/pkg/packet/bgp"
)

// With a family in the capability, the router would keep the routes to a dead node.
func TestGracefulRestartIsOfferedAsAReceiverOnly(t *testing.T) {
	var offers []*bgp.CapGracefulRestart
	for _, c := range newRouter(t, 65000).accept(65000).OptParams[0].(*bgp.OptionParameterCapability).Capability {
		if offer, ok := c.(*bgp.CapGracefulRestart); ok {
			offers = append(offers, offer)
		}
	}
	if len(offers) != 1 || len(offers[0].Tuples) > 0 || offers[0].Flags != 0 {
		t.Errorf("got %+v, want one offer without families or flags", offers)
	}
}

// extendedOpen is the body of an OPEN in the format of RFC 9072, of a router in AS 4200000000. Two
// long capabilities of an unknown kind come before those that matter.
func extendedOpen() []byte {
	unknown := append([]byte{200, 200}, make([]byte, 200)...)
	capabilities := slices.Concat(unknown, unknown, []byte{1, 4, 0, 1, 0, 1}, binary.BigEndian.AppendUint32([]byte{65, 4}, 4200000000))
	parameters := append(binary.BigEndian.AppendUint16([]byte{2}, uint16(len(capabilities))), capabilities...)
	fixed := []byte{4, 0x5b, 0xa0, 0x0e, 0x10, 198, 18, 0, 254, 255, 255}
	return append(binary.BigEndian.AppendUint16(fixed, uint16(len(parameters))), parameters...)
}

func TestExtendedOpenEstablishesASession(t *testing.T) {
	r := newRouter(t, 4200000000, route)
	r.conn = valid(r.listener.Accept())
	defer r.conn.Close()
	r.read()
	body := extendedOpen()
	header := binary.BigEndian.AppendUint16(bytes.Repeat([]byte{0xff}, 16), uint16(bgp.BGP_HEADER_LENGTH+len(body)))
	valid(r.conn.Write(slices.Concat(header, []byte{bgp.BGP_MSG_OPEN}, body)))
	r.write(bgp.NewBGPKeepAliveMessage())
	r.expect(announced)
}

func TestDamagedOpenIsRefusedWithoutAPanic(t *testing.T) {
	body := extendedOpen()
	for n := range body {
		if _, err := parseOpen(body[:n]); err == nil {
			t.Errorf("the first %d bytes are accepted", n)
		}
		for _, b := range []byte{0, 1, 3, 65, 255} {
			damaged := slices.Clone(body)
			damaged[n] = b
			if open, err := parseOpen(damaged); (open == nil) == (err == nil) {
				t.Errorf("with %d at byte %d: got %v and %v", b, n, open, err)
			}
		}
	}
}
