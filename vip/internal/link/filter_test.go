package link

import (
	"encoding/binary"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"github.com/skeinlb/skein/vip/internal/model"
	"github.com/skeinlb/skein/vip/internal/space"
)

// A filter with one comparison for each of them would have more instructions than the kernel takes.
func TestTheMostAddressesFitAFilter(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	r := rand.New(rand.NewPCG(1, 2))
	var addrs []netip.Addr
	for range model.MaxAddresses {
		b := [16]byte{0xfd}
		binary.BigEndian.PutUint32(b[12:], r.Uint32())
		addrs = append(addrs, netip.AddrFrom16(b))
	}
	ranges := rangesOf(addrs)
	for _, a := range addrs {
		end := binary.BigEndian.Uint32(a.AsSlice()[12:])
		if !slices.ContainsFunc(ranges, func(r [2]uint32) bool { return r[0] <= end && end <= r[1] }) {
			t.Fatalf("%v is in no range", a)
		}
	}
	s := NDSocket{FD: -1}
	defer s.Close()
	if err := s.Only(addrs); err != nil {
		t.Error(err)
	}
}
