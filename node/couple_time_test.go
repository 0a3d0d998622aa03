package node

import (
	"testing"
	"time"

	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/sticky"
)

// While nothing but ticket keys can end, the log hears of the time every ten minutes. A token or a sticky entry that comes in between
// must not be older by that than it is.
func TestTimeBeforeATokenDoesNotCountForIt(t *testing.T) {
	quiet := &state.View{}
	tls := &state.View{Tickets: []state.TicketKey{{Number: 1}}}
	token := &state.View{Tickets: tls.Tickets, Tokens: []state.Token{{ID: "t"}}}
	table := &state.View{Tickets: tls.Tickets, Scope: state.Scope{Tables: []sticky.Spec{{Name: "b"}}}}
	var c logClock
	now := time.Unix(1000, 0)
	for i, step := range []struct {
		after time.Duration // the last one
		view  *state.View
		want  time.Duration
	}{
		{0, quiet, 0},
		{time.Hour, quiet, 0},
		{time.Second, tls, 0},
		{quietTick - 2*time.Second, tls, 0},
		{time.Second, tls, quietTick},
		{9 * time.Minute, tls, 0},
		{time.Second, token, 0},
		{time.Second, token, time.Second},
		{time.Second, table, time.Second},
		{time.Second, tls, 0},
		{9 * time.Minute, tls, 0},
		{time.Second, table, 9*time.Minute + 2*time.Second},
		{3 * time.Second, table, 3 * time.Second}, // a look that was late
	} {
		now = now.Add(step.after)
		got := c.look(now, step.view, step.view == table)
		if got > 0 {
			c.since = now
		}
		if got != step.want {
			t.Errorf("look %d, %v after the last: %v, want %v", i, step.after, got, step.want)
		}
	}
	c.look(now.Add(time.Second), table, true) // not taken by the log
	if got := c.look(now.Add(2*time.Second), table, true); got != 2*time.Second {
		t.Errorf("after a tick that failed: %v, want %v", got, 2*time.Second)
	}
}

// A token that was used stays for its hour. The log need not hear of every second of it, but has to when one ends.
func TestTokensThatAreFarFromTheirEndLeaveTheLogQuiet(t *testing.T) {
	v := &state.View{Tokens: []state.Token{{ID: "a", Uses: 1, Expires: 40_000}}}
	var c logClock
	now := time.Unix(1000, 0)
	ticks := 0
	for second := range 60 {
		now = now.Add(time.Second)
		if second == 20 {
			v.Tokens = append(v.Tokens, state.Token{ID: "b", Expires: v.LogTime + 3_600_000})
		}
		if elapsed := c.look(now, v, false); elapsed > 0 {
			ticks++
			c.since, v.LogTime = now, v.LogTime+uint64(elapsed.Milliseconds())
		}
		if v.LogTime >= 40_000 && v.Tokens[0].ID == "a" {
			if second < 39 || second > 41 {
				t.Errorf("the first token ends in second %d, want it after 40 seconds", second)
			}
			v.Tokens = v.Tokens[1:]
		}
	}
	if ticks > 6 || v.Tokens[0].ID != "b" {
		t.Errorf("%d ticks in a minute, tokens %v", ticks, v.Tokens)
	}
}

// While there is a join token, time goes into the log every 15 s. All of it would count for a change that was applied a moment ago.
func TestTimeBeforeAnUnconfirmedChangeDoesNotCountForIt(t *testing.T) {
	var c logClock
	start := time.Unix(1000, 0)
	view := state.View{Tokens: []state.Token{{ID: "t", Expires: uint64(time.Hour.Milliseconds())}}}
	c.look(start, &view, false)
	view.Unconfirmed = &state.Unconfirmed{Revision: 2, Within: 10 * time.Second}
	if got := c.look(start.Add(14*time.Second), &view, false); got != 0 {
		t.Errorf("%v pass at the first look after the change", got)
	}
	if got := c.look(start.Add(15*time.Second), &view, false); got != time.Second {
		t.Errorf("%v pass a second later", got)
	}
}

func TestTicketKeysAreMadeWhenTLSBeginsAndTurnEveryEightHours(t *testing.T) {
	const hour = 60 * 60 * 1000
	plain, secure := state.Scope{}, state.Scope{Certificates: []string{"shop"}}
	made := func(at uint64) []state.TicketKey { return []state.TicketKey{{Number: 7, Made: at}} }
	for _, c := range []struct {
		name    string
		scope   state.Scope
		tickets []state.TicketKey
		now     uint64
		want    bool
	}{
		{"nothing ends TLS", plain, nil, 100 * hour, false},
		{"nothing ends TLS any more", plain, made(1 * hour), 100 * hour, false},
		{"the first", secure, nil, 0, true},
		{"young", secure, made(1 * hour), 9*hour - 1, false},
		{"old", secure, made(1 * hour), 9 * hour, true},
	} {
		if got := ticketDue(&state.View{Scope: c.scope, Tickets: c.tickets}, c.now); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestStickyTablesLeaveTheLogQuietUntilSomethingIsLearned(t *testing.T) {
	v := &state.View{Scope: state.Scope{Tables: []sticky.Spec{{Name: "b"}}}}
	tables := []sticky.Stats{{TTL: time.Hour, Size: 100, Entries: 50}, {TTL: time.Second, Size: 100}}
	var c logClock
	now := time.Unix(1000, 0)
	for range 300 {
		if got := c.look(now, v, c.tablesNeedTick(tables)); got != 0 {
			t.Fatalf("%v pass while nothing is learned", got)
		}
		now = now.Add(time.Second)
	}
	if got := c.look(now, v, true); got != 300*time.Second {
		t.Errorf("%v pass before a batch, want all five minutes", got)
	}
	c.since, c.ticked = now, now
	if got := c.look(now.Add(10*time.Millisecond), v, true); got != 0 {
		t.Errorf("%v pass before the next batch", got)
	}
	tables[0].Expired += 8192
	if first, second := c.tablesNeedTick(tables), c.tablesNeedTick(tables); !first || second {
		t.Errorf("ticks after one that has removed many entries: %v and %v, want only one", first, second)
	}
	tables[1].Entries++
	if !c.tablesNeedTick(tables) {
		t.Error("an entry that lasts a second gets no tick")
	}
}
