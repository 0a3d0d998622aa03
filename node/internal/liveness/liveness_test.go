package liveness

import (
	"net/netip"
	"strings"
	"testing"
)

func conn(i int) Conn {
	return Conn{Client: netip.AddrPortFrom(netip.MustParseAddr("198.51.100.7"), uint16(i))}
}

// Each word is a client, with a letter for each look, of which the last one repeats. The kernel
// probes it, and it answers (a) or is silent (s). Or only Look has it probed, and it answers (p) or
// not (n). It may also be gone (-). A word that begins with Q is a client of HTTP/3.
func TestADrainEndsWhenNoClientAnswers(t *testing.T) {
	const never = -1
	for name, c := range map[string]struct {
		clients string
		suspect bool
		endsAt  int
	}{
		"no client":                        {"-", true, never},
		"a mute host":                      {"s sas", false, 4},
		"a tunnel beside an answer":        {"s a", true, never},
		"a tunnel after an answer":         {"aaa" + strings.Repeat("s", 29) + "a", true, never},
		"the host falls silent":            {"aaas", true, 32},
		"those that answer have left":      {"s aaaaaa-", true, 9},
		"a tunnel beside another program":  {"s p", true, never},
		"that program's clients remain":    {"s aaaaaa- p", true, never},
		"a tunnel beside HTTP/3":           {"s Qp", true, never},
		"a mute host with another program": {"n", true, 4},
		"it falls silent":                  {"ppppn", true, 33},
		"a firewall drops the probes":      {"n s", false, never},
		"a mute host with HTTP/3":          {"Qn s", false, 4},
	} {
		var tracker Tracker
		got, probed := never, map[Conn]bool{}
		for look := 0; look < 100 && got == never; look++ {
			signs := map[Conn]Sign{}
			for i, word := range strings.Fields(c.clients) {
				id := conn(i)
				word, id.QUIC = strings.CutPrefix(word, "Q")
				if letter := word[min(look, len(word)-1)]; letter != '-' {
					signs[id] = Sign{Moved: look > 0 && letter == 'a' || letter == 'p' && probed[id], Unanswered: letter == 's'}
				}
			}
			clear(probed)
			for _, id := range tracker.Look(signs, c.suspect) {
				probed[id] = true
			}
			if tracker.Mute() {
				got = look
			}
		}
		if got != c.endsAt {
			t.Errorf("%s: it ends at look %d, want %d", name, got, c.endsAt)
		}
	}
}

func TestOneMessageIsNoAnswer(t *testing.T) {
	var tracker Tracker
	if tracker.Look(nil, true); !tracker.Answered() {
		t.Error("without clients, sessions may not be ended")
	}
	for look, moved := range []bool{false, true, false, true} {
		if tracker.Look(map[Conn]Sign{conn(0): {Moved: moved}}, true); tracker.Answered() != (look == 3) {
			t.Errorf("look %d: got %v", look, tracker.Answered())
		}
	}
}

// They answer the engine's keep-alive by every sixth look, or not at all.
func TestClientsOfTheEngineGetNoFurtherProbes(t *testing.T) {
	var tracker Tracker
	for look := range 50 {
		signs := map[Conn]Sign{conn(0): {Moved: look == 1 || look%6 == 2}, conn(1): {Unanswered: true}}
		if probed := tracker.Look(signs, true); probed != nil {
			t.Fatalf("look %d: %v are probed", look, probed)
		}
	}
}

func TestOnlyAFewIdleClientsOfOthersAreProbed(t *testing.T) {
	var tracker Tracker
	probes, answers := map[Conn]int{}, map[Conn]bool{}
	for look := range 54 {
		signs := map[Conn]Sign{conn(0): {Moved: look > 0}}
		for i := 1; i <= 1000; i++ {
			signs[conn(i)] = Sign{Moved: answers[conn(i)]}
		}
		clear(answers)
		for _, c := range tracker.Look(signs, true) {
			probes[c]++
			answers[c] = true
		}
	}
	if len(probes) != maxAsked {
		t.Errorf("%d clients are probed, want %d", len(probes), maxAsked)
	}
	for c, n := range probes {
		if n != 11 {
			t.Fatalf("%v has got %d probes, want one at once and one in every five looks", c, n)
		}
	}
}
