package plan

import (
	"math/bits"
	"net/netip"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// StickyTable keeps clients on their server by a table that all nodes share.
type StickyTable struct {
	ID   uint64 // FNV-1a 64 of the backend's name
	Key  config.StickyKey
	TTL  time.Duration
	Size int

	name string // Key.Name as the lookup wants it
}

func compileTable(t *config.StickyTable, backend string) *StickyTable {
	st := &StickyTable{ID: HashName(backend), Key: t.Key, TTL: t.TTL, Size: t.Size, name: t.Key.Name}
	if t.Key.Source == "header" {
		st.name = strings.ToLower(t.Key.Name)
	}
	return st
}

// SameKeys reports whether o, nil if there is none, knows a client by the same key.
func (t *StickyTable) SameKeys(o *StickyTable) bool { return o != nil && o.Key == t.Key }

// KeyOf returns what the table knows the client by: its address (IPv4 as IPv6-mapped), or 128 bits of hash of the value. ok is
// false when the request has no such value. q is nil in TCP mode.
func (t *StickyTable) KeyOf(q *h1.Request, client netip.Addr) (key [16]byte, ok bool) {
	if t.Key.Source == "client" {
		return client.As16(), client.IsValid()
	}
	if q == nil {
		return key, false
	}
	var v []byte
	var scratch [512]byte
	switch t.Key.Source {
	case "header":
		v = q.Header(t.name)
	case "cookie":
		v = q.Cookie(t.name)
	case "query":
		v = q.QueryValue(t.name, scratch[:])
	}
	if len(v) == 0 {
		return key, false
	}
	return hash128(v), true
}

// KeyGiven returns what the table will know the client by from now on, if that is a cookie and the response sets it.
func (t *StickyTable) KeyGiven(p *h1.Response) (key [16]byte, ok bool) {
	if t.Key.Source != "cookie" {
		return key, false
	}
	v := p.SetCookie(t.name)
	if len(v) == 0 { // the session has ended, if anything
		return key, false
	}
	return hash128(v), true
}

// hash128 is FNV-1a with 128 bits, big-endian.
func hash128(b []byte) (sum [16]byte) {
	const primeLow, primeShift = 0x13b, 24 // the prime is 1<<88 + 0x13b
	high, low := uint64(0x6c62272e07bb0142), uint64(0x62b821756295c58d)
	for _, c := range b {
		low ^= uint64(c)
		carry, l := bits.Mul64(primeLow, low)
		high, low = carry+low<<primeShift+primeLow*high, l
	}
	for i := range 8 {
		sum[i], sum[8+i] = byte(high>>(56-8*i)), byte(low>>(56-8*i))
	}
	return sum
}
