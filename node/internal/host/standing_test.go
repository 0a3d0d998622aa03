package host

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
)

// moment is how it stands at a second, and what hooks hear of it.
type moment struct {
	at   int
	held string // VIPs that are held, then those that are not behind a slash: "a b/c"
	fit  bool
	want string
}

func play(t *testing.T, s *Standing, moments []moment) {
	t.Helper()
	for _, m := range moments {
		now := Now{VIPs: map[string]VIP{}, Fit: m.fit, Why: "why"}
		held, others, _ := strings.Cut(m.held, "/")
		for _, name := range strings.Fields(held) {
			now.VIPs[name] = VIP{Held: true}
		}
		for _, name := range strings.Fields(others) {
			now.VIPs[name] = VIP{}
		}
		events, _ := s.Next(time.Unix(int64(m.at), 0), now)
		var got []string
		for _, e := range events {
			said := strings.TrimSpace(string(e.Kind) + " " + e.Name)
			if e.First {
				said += " first"
			}
			got = append(got, said)
		}
		if strings.Join(got, ", ") != m.want {
			t.Errorf("at %ds, %s: hooks hear %q, want %q", m.at, m.held, strings.Join(got, ", "), m.want)
		}
	}
}

func TestWhatHooksHear(t *testing.T) {
	play(t, &Standing{}, []moment{
		{0, "/a b c", false, ""},
		{2, "a/b c", true, "held a"}, // before it had settled: nobody hears that it was not here
		{5, "a/b c", true, "released b first, released c first"},
		{6, "b/a c", true, "released a, held b"},
		{7, "b/a c", true, ""},
		{8, "b/a c", false, "unfit"},
		{9, "b/a c", true, "fit"},
		{10, "/a", true, "released b"}, // b and c are in the configuration no more
		{11, "/a d", true, ""},
		{16, "/a d", true, "released d first"},
	})
}

func TestANodeThatStaysUnfitSaysSo(t *testing.T) {
	play(t, &Standing{}, []moment{{0, "", false, ""}, {4, "", false, ""}, {5, "", false, "unfit first"}, {6, "", true, "fit"}})
}

// An agent that follows another one tells what has changed since, and nothing else.
func TestASuccessorTellsWhatIsNew(t *testing.T) {
	s := &Standing{}
	play(t, s, []moment{{0, "a b/c", true, "held a, held b"}, {5, "a b/c", true, "released c first"}})
	vips, held, faulty, fit := s.Said()
	if !slices.Equal(vips, []string{"a", "b", "c"}) || !slices.Equal(held, []string{"a", "b"}) || !fit {
		t.Fatalf("was told of %v, held %v, fit %v", vips, held, fit)
	}
	play(t, Follow(vips, held, faulty, fit), []moment{{7, "a/b c", true, "released b"}, {20, "a/b c", true, ""}})
	play(t, Begin(Now{VIPs: map[string]VIP{"a": {Held: true}, "b": {}}, Fit: true}), []moment{{7, "a/b", true, ""}, {20, "/a b", true, "released a"}})
}

func TestNextSaysWhenToAskAgain(t *testing.T) {
	begin := time.Unix(100, 0)
	if _, again := (&Standing{}).Next(begin, Now{VIPs: map[string]VIP{"a": {}}, Fit: true}); !again.Equal(begin.Add(settles)) {
		t.Errorf("ask again at %v, want %v later", again, settles)
	}
}

func TestAnEventAsTheEnvironment(t *testing.T) {
	e := Event{Kind: config.HookHeld, Name: "public", Why: "a\nb\x00c", VIP: VIP{Interface: "eth0",
		Addresses: []netip.Prefix{netip.MustParsePrefix("192.0.2.10/24"), netip.MustParsePrefix("2001:db8::10/64")}}}
	want := "SKEIN_EVENT=held|SKEIN_NODE=lb1|SKEIN_VIP=public|SKEIN_ADDRESSES=192.0.2.10/24 2001:db8::10/64|SKEIN_INTERFACE=eth0|SKEIN_WHY=a b c|SKEIN_FIRST=no"
	if got := strings.Join(e.env("lb1"), "|"); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
