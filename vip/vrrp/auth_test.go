package vrrp

import (
	"bytes"
	"encoding/hex"
	"net/netip"
	"strings"
	"testing"
	"time"
)

func signingRouter() Config {
	return Config{
		ID: 1, Version: V2, Priority: 150, Interval: time.Second,
		Addresses: []netip.Addr{netip.MustParseAddr("198.18.0.101")}, Local: netip.MustParseAddr("198.18.0.2"),
		HMAC: HMAC{ActiveKey: 7, Window: 5 * time.Second, Keys: [MaxKeys]Key{{7, strings.Repeat("ab", 32)}}},
	}
}

// The packets were recorded from keepalived 2.4.3. skein sends the same bytes, accepts them, and refuses them if they are changed or cut.
func TestAuthenticatedAdvertisementsAreThoseOfKeepalived(t *testing.T) {
	for _, c := range []struct {
		address, password, packet string
		second, fraction          int64
	}{
		{"198.18.0.104", "1111", "2104960101011f1cc61200683131313100000000", 0, 0},
		{"198.18.0.101", "", "2101960100018284c61200650000000000000000010700006b2de68d543d0000058c182e2522a49709cd0dc1da37917d", 0x6b2de68d, 0x543d},
		{"198.18.0.102", "", "310296010064cb7bc6120066010700006b2de68d54460000a638b2af04bbf0a93a62ef28473b13c1", 0x6b2de68d, 0x5446},
		{"2001:2::103", "", "310396010064425e20010002000000000000000000000103010700006b2de68e544c0000e86f9a437ac8853b2776616f4fc9d480", 0x6b2de68e, 0x544c},
	} {
		want, _ := hex.DecodeString(c.packet)
		conf, to, now := signingRouter(), Group4, time.Unix(c.second, c.fraction*1e9>>16+1)
		conf.ID, conf.Version, conf.Addresses[0] = want[1], Version(want[0]>>4), netip.MustParseAddr(c.address)
		if c.password != "" {
			conf.Password, conf.HMAC = c.password, HMAC{}
		}
		if conf.Addresses[0].Is6() {
			conf.Local, to = netip.MustParseAddr("fe80::2"), Group6
		}
		if got := NewAuthenticator(conf).Pack(nil, 150, to, now); !bytes.Equal(got, want) {
			t.Errorf("got %x, want %x", got, want)
		}
		from := conf.Local
		conf.Local = from.Next()
		accepts := func(p []byte) bool {
			bad, mismatch := NewAuthenticator(conf).Unpack(&Advert{}, p, from, to, HopLimit, now)
			return bad+mismatch == ""
		}
		if !accepts(want) {
			t.Errorf("%x is refused", want)
		}
		for i := range want {
			changed := bytes.Clone(want)
			if changed[i] ^= 1; accepts(changed) || accepts(want[:i]) {
				t.Errorf("%x is accepted when changed or cut at byte %d", want, i)
			}
		}
	}
}

// Each step is an advertisement with the clocks of its sender and its receiver, in seconds.
func TestOldAndRepeatedAdvertisementsAreRefused(t *testing.T) {
	type step struct {
		sent, received int64
		accepted       bool
	}
	for window, steps := range map[time.Duration][]step{
		5 * time.Second: {{100, 105, true}, {100, 105, false}, {101, 107, false}, {120, 108, false}, {110, 110, true}, {50, 50, true}},
		0:               {{100, 900, true}, {100, 900, false}, {50, 50, false}, {101, 1, true}},
	} {
		theirs, ours := signingRouter(), signingRouter()
		ours.Local, ours.HMAC.Window = ours.Local.Next(), window
		receiver := NewAuthenticator(ours)
		for _, s := range steps {
			p := NewAuthenticator(theirs).Pack(nil, 150, Group4, time.Unix(s.sent, 0))
			if bad, mismatch := receiver.Unpack(&Advert{}, p, theirs.Local, Group4, HopLimit, time.Unix(s.received, 0)); (bad+mismatch == "") != s.accepted {
				t.Errorf("window %v, %+v: got %q", window, s, bad+mismatch)
			}
		}
	}
}

func TestUnsignedAdvertisementsAreAcceptedOnlyIfConfigured(t *testing.T) {
	theirs, ours, now := signingRouter(), signingRouter(), time.Unix(100, 0)
	theirs.HMAC.SendUnsigned, ours.Local = true, ours.Local.Next()
	p := NewAuthenticator(theirs).Pack(nil, 150, Group4, now)
	for accept, want := range map[bool]string{true: "", false: "does not sign its advertisements"} {
		ours.HMAC.AcceptUnsigned = accept
		if bad, got := NewAuthenticator(ours).Unpack(&Advert{}, p, theirs.Local, Group4, HopLimit, now); bad+got != want {
			t.Errorf("got %q, want %q", bad+got, want)
		}
	}
}
