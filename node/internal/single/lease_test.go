package single

import (
	"encoding/binary"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/skeinlb/skein/internal/base/note"
)

// Each voucher is written as its name and the voters that it knows.
func TestEchoesCountAcrossAChangeOfTheVotersOnlyIfNoLeaderCanDoWithoutThem(t *testing.T) {
	for vouchers, want := range map[string]bool{
		"a:abc b:abc":                   true,
		"a:abc d:abc":                   false,
		"a:ab b:a":                      true,
		"a:abc b:abcd":                  false, // c, d and e may be a majority by now.
		"a:abc b:abcd c:abcd":           true,
		"a:abc c:abcde d:abcde e:abcde": true,
		"a:abx d:cde e:cde":             true,
	} {
		var all []voucher
		for word := range strings.FieldsSeq(vouchers) {
			node, voters := word[:1], strings.Split(word[2:], "")
			fingerprint := uint64(crc32.ChecksumIEEE([]byte(word[2:])))
			all = append(all, voucher{node: node, seat: seatOf(node, voters, fingerprint), electorate: voters})
		}
		if got := isMajority(all); got != want {
			t.Errorf("%s: got %v, want %v", vouchers, got, want)
		}
	}
}

func TestALeaseFillsANote(t *testing.T) {
	if got := binary.Size(leaseNote{}); got != note.Size {
		t.Errorf("got %d bytes, want %d", got, note.Size)
	}
}
