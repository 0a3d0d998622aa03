package state

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/skeinlb/skein/config"
)

func undoCluster(t *testing.T, level int) *log {
	l, found := newLog(t), foundCmd()
	found.Level = level
	l.must(found, PutNode{Node: testNode("lb2", "c2"), Level: level})
	return l
}

// randomRevision has a random part of the objects that random and randomSetting refer to.
func randomRevision(r *rand.Rand, v *View) SetConfig {
	c := SetConfig{Text: fmt.Appendf(nil, "# %d\n", r.Int()), BasedOn: v.Revision.Number, DropEntries: true}
	some := func(format string, n int) (names []string) {
		for i := range n {
			if r.IntN(4) > 0 {
				names = append(names, fmt.Sprintf(format, i))
			}
		}
		return names
	}
	c.Scope.VIPs, c.Scope.Lists, c.Scope.Maps = some("vip%d", 4), some("l%d", 2), some("m%d", 2)
	for _, backend := range some("b%d", 3) {
		for _, server := range some("s/%d", 3) {
			c.Scope.Servers = append(c.Scope.Servers, ServerKey{backend, server})
		}
	}
	return c
}

// randomSetting is any command but a revision, with more lists and pins than random has.
func randomSetting(r *rand.Rand, l *log) Command {
	network := func() string { return fmt.Sprintf("10.%d.0.0/16", r.IntN(12)) }
	vip, node := fmt.Sprintf("vip%d", r.IntN(4)), fmt.Sprintf("lb%d", 1+r.IntN(2))
	p, placed := l.view.Placements[vip]
	switch n := r.IntN(8); {
	case n == 0:
		return SetList{List: fmt.Sprintf("l%d", r.IntN(2)), Add: prefixes(network()), Remove: prefixes(network()), Clear: prefixes(network()), By: "ann", At: testTime,
			Until: []time.Time{{}, testTime}[r.IntN(2)]}
	case n == 1 && placed:
		return Move{VIP: vip, Node: node, Expect: p.Epoch, Drain: time.Minute, Asked: true}
	case n == 1:
		return Place{VIP: vip, Node: node}
	}
	for {
		switch c := random(r, l).(type) {
		case SetConfig, RemoveNode, Recover:
		default:
			return c
		}
	}
}

// wanted is all that operators have asked for. It does not use Setting, so that it notices state
// that Setting lacks.
func wanted(v *View) map[string]any {
	pins := map[string]string{}
	for _, p := range v.Placements {
		if n, _ := v.Node(p.Node); p.Asked && !isDrained(v, p.Node) && n.Role == Balancer {
			pins[p.VIP] = p.Node
		}
	}
	return map[string]any{
		"text": string(v.Revision.Text), "scope": v.Scope, "servers": v.Servers, "lists": fmt.Sprint(v.Lists), "maps": v.Maps,
		"entries": v.ServerEdits(), "pins": pins, "drained": v.Drained, "certificates": v.Certificates, "secrets": v.Secrets, "users": v.Users,
	}
}

// After any sequence of commands and one undone revision, the state equals the one before that
// revision. The revision is a plain one, a rollback, a restore, or several unconfirmed ones.
func TestAnUndoneRevisionLeavesTheStateAsItWas(t *testing.T) {
	seeds := uint64(8)
	if os.Getenv("SKEIN_TEST_LONG") == "1" {
		seeds = 500
	}
	restored := map[SettingKind]int{}
	for seed := range seeds {
		r, l := rand.New(rand.NewPCG(seed, 5)), undoCluster(t, Level)
		revisions := map[uint64]SetConfig{}
		apply := func(c SetConfig) {
			c.BasedOn = l.view.Revision.Number
			l.must(c)
			revisions[l.view.Revision.Number] = SetConfig{Text: c.Text, Scope: c.Scope, DropEntries: true}
		}
		for round := range 30 {
			apply(randomRevision(r, l.view))
			for range r.IntN(40) {
				l.do(randomSetting(r, l))
			}
			before := l.view
			undo := revisions[before.Revision.Number]
			undo.Undo = before.Revision.Number
			switch c := randomRevision(r, before); r.IntN(4) {
			case 0:
				apply(c)
			case 1:
				number := before.Revision.Number - r.Uint64N(min(before.Revision.Number, 5))
				c = revisions[number]
				c.Undo = number
				apply(c)
			case 2:
				c.Replace = true
				for _, list := range c.Scope.Lists {
					c.Settings = append(c.Settings, Setting{Kind: ListSetting, Object: list, Key: "10.1.0.0/16", Value: ListIn})
				}
				apply(c)
			case 3:
				for range 1 + r.IntN(3) {
					c = randomRevision(r, l.view)
					c.Confirm = time.Minute
					apply(c)
				}
				back, _ := l.view.Back()
				undo = revisions[back.Number] // The leader sends only the text.
			}
			if r.IntN(3) == 0 {
				fresh := &log{t: t, Machine: New(), index: l.index}
				if err := fresh.Restore(bytes.NewReader(l.snapshot())); err != nil {
					t.Fatal(err)
				}
				l = fresh
			}
			apply(undo)
			want, got := wanted(before), wanted(l.view)
			if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
				t.Fatalf("seed %d, round %d: the undo has changed the state (-before +after):\n%s", seed, round, diff)
			}
			for _, s := range l.view.Revision.Added {
				restored[s.Kind]++
			}
		}
	}
	if len(restored) != 6 {
		t.Errorf("undos have restored only %v", restored)
	}
}

var shopScope = Scope{Servers: []ServerKey{{"shop", "s1"}}, Lists: []string{"banned"}, Maps: []string{"sites"}}

func TestARollbackKeepsWhatWasSetOrClearedLater(t *testing.T) {
	l := undoCluster(t, Level)
	l.must(SetConfig{Scope: shopScope},
		SetServer{Backend: "shop", Server: "s1", State: Disabled},
		SetList{List: "banned", Add: prefixes("192.0.2.1/32")},
		SetConfig{BasedOn: 1},
		SetConfig{BasedOn: 2, Scope: shopScope, Undo: 1},
		SetServer{Backend: "shop", Server: "s1", State: Enabled},
		SetList{List: "banned", Add: prefixes("192.0.2.2/32")},
		SetConfig{BasedOn: 3, Scope: shopScope, Undo: 1})
	if v := l.view; len(v.Servers) != 0 || len(v.Lists["banned"]) != 2 {
		t.Errorf("got %v, want the two networks", v.Settings())
	}
}

func TestAServerThatIsAddedAgainStartsWithoutSettings(t *testing.T) {
	l := undoCluster(t, Level)
	l.must(SetConfig{Scope: shopScope}, SetServer{Backend: "shop", Server: "s1", State: Drain},
		SetConfig{BasedOn: 1}, SetConfig{BasedOn: 2, Scope: shopScope})
	if got := l.view.Settings(); len(got) != 0 {
		t.Errorf("got %v, want none", got)
	}
}

// A member at level 4 computes the same state as this version, as long as the level is not raised.
func TestBelowLevel5NothingReplacedIsStored(t *testing.T) {
	l := undoCluster(t, 4)
	pair := []CertificatePair{{"ecdsa", []byte("chain"), []byte("key")}}
	l.must(SetConfig{Scope: shopScope}, SetMap{Map: "sites", Set: []config.MapEntry{{Key: "a", Backend: "shop"}}},
		SetConfig{BasedOn: 1, Confirm: time.Minute}, SetConfig{BasedOn: 2, Confirm: time.Minute},
		PutCertificate{Name: "c", Pairs: pair}, PutCertificate{Name: "c", Pairs: pair},
		PutSecret{Name: "s", Value: []byte("1")}, PutSecret{Name: "s", Value: []byte("2")})
	for _, field := range []string{`"Removed":[`, `"Added"`, `"Replaced"`, `"Back"`} {
		if bytes.Contains(l.snapshot(), []byte(field)) {
			t.Errorf("the snapshot has %s", field)
		}
	}
	for _, c := range []Command{SetConfig{Undo: 1}, SetConfig{Replace: true}, RevertSecret{}, Annotated{Confirm{}, Annotation{After: new(uint64)}}} {
		if err := l.view.Allows(Encode(c)); !errors.Is(err, ErrTooEarly) {
			t.Errorf("%+v: %v, want ErrTooEarly", c, err)
		}
	}
}

func TestTheLastConfirmedRevisionStaysStoredWhateverFollows(t *testing.T) {
	l := undoCluster(t, Level)
	l.parse = func([]byte) (*config.Config, error) { return &config.Config{}, nil }
	l.must(SetConfig{Text: []byte("good")})
	for i := range uint64(maxUnconfirmed) {
		l.must(SetConfig{BasedOn: 1 + i, Text: make([]byte, MaxText/16), Confirm: time.Minute})
	}
	if back, _ := l.view.Back(); string(back.Text) != "good" {
		t.Errorf("an undo would restore revision %d", back.Number)
	}
	if r := l.do(SetConfig{BasedOn: 1 + maxUnconfirmed, Confirm: time.Minute}); r.Code != Invalid {
		t.Errorf("one more unconfirmed revision: %+v", r)
	}
}

func TestReplacedKeysAreNotShown(t *testing.T) {
	l := undoCluster(t, Level)
	for _, key := range []string{"old", "new"} {
		l.must(PutCertificate{Name: "c", Pairs: []CertificatePair{{"ecdsa", []byte("chain"), []byte(key)}}}, PutSecret{Name: "s", Value: []byte(key)})
	}
	if text, _ := l.view.MarshalJSON(); bytes.Contains(text, []byte("b2xk")) { // "old" in base64
		t.Errorf("the view shows a replaced key: %s", text)
	}
	l.must(RevertCertificate{Name: "c"}, RevertSecret{Name: "s"})
	if c, s := l.view.Certificates[0], l.view.Secrets[0]; string(c.Pairs[0].Key) != "old" || string(s.Value) != "old" {
		t.Errorf("after the rollback: %+v, %+v", c, s)
	}
}

func TestAnUndoRestoresAnEntryThatWasLedToABackendOfTheTrial(t *testing.T) {
	scope := func(backends ...string) Scope {
		s := Scope{Maps: []string{"sites"}}
		for _, b := range append(backends, "shop", "spare") {
			s.Servers = append(s.Servers, ServerKey{b, "s1"})
		}
		return s
	}
	set := func(backend string, keys ...string) SetMap {
		c := SetMap{Map: "sites"}
		for _, key := range keys {
			c.Set = append(c.Set, config.MapEntry{Key: key, Backend: backend})
		}
		return c
	}
	for _, undo := range []struct {
		within time.Duration
		number uint64
	}{{time.Minute, 0}, {0, 1}} {
		l := undoCluster(t, Level)
		l.must(SetConfig{Scope: scope()},
			set("shop", "once", "twice", "valid", "cleared"), SetMap{Map: "sites", Remove: []string{"removed"}},
			SetConfig{BasedOn: 1, Scope: scope("t1"), Confirm: undo.within},
			set("t1", "once", "twice", "valid", "cleared", "removed", "new"),
			set("spare", "valid"), SetMap{Map: "sites", Clear: []string{"cleared"}}, set("t1", "cleared"),
			SetConfig{BasedOn: 2, Scope: scope("t1", "t2"), Confirm: undo.within},
			set("t2", "twice"))
		fresh := &log{t: t, Machine: New(), index: l.index}
		if err := fresh.Restore(bytes.NewReader(l.snapshot())); err != nil {
			t.Fatal(err)
		}
		fresh.must(SetConfig{BasedOn: 3, Scope: scope(), DropEntries: true, Undo: undo.number})
		want := []config.MapEntry{{Key: "once", Backend: "shop"}, {Key: "removed"}, {Key: "twice", Backend: "shop"}, {Key: "valid", Backend: "spare"}}
		if diff := cmp.Diff(want, fresh.view.MapEntries("sites")); diff != "" {
			t.Errorf("%+v (-want +got):\n%s", undo, diff)
		}
	}
}
