package state

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestAnnotationIsStoredInTheHistory(t *testing.T) {
	l := remembering(t)
	for _, c := range []struct {
		cmd      Command
		by, what string
	}{
		{PutSecret{Name: "db", Value: []byte("sealed"), By: "bert"}, "bert", "secret db set"},
		{PutToken{ID: "u", SecretHash: []byte("hash"), Role: Witness, TTL: time.Hour, Uses: 2}, "ann", "cluster: join token for a witness, 2 uses"},
		{PutNode{Node: testNode("lb2", "c2"), Level: Level}, "ann", "node lb2 joined"},
		{Recover{Keep: []string{"lb1"}, Gossip: fixedKey('d', 16), Heartbeat: fixedKey('d', 32)}, "ann", "cluster: recovered with lb1"},
	} {
		l.must(Annotated{c.cmd, Annotation{By: "ann", At: testTime, Why: "ticket 7"}})
		v := l.Views().Get()
		if got := v.History[len(v.History)-1]; got.What != c.what || got.By != c.by || got.Why != "ticket 7" || !got.At.Equal(testTime) {
			t.Errorf("%T: got %+v, want %q by %s with time and reason", c.cmd, got, c.what, c.by)
		}
	}
}

func TestAnnotationNeedsLevel4(t *testing.T) {
	v := &View{Cluster: Cluster{Level: 3}}
	if err := v.Allows(Encode(Annotated{Command: Confirm{}})); !errors.Is(err, ErrTooEarly) {
		t.Errorf("got %v, want ErrTooEarly", err)
	}
	if err := v.Allows(Encode(v.Annotate(Confirm{}, Annotation{By: "ann"}))); err != nil {
		t.Errorf("Annotate made a command that the cluster refuses: %v", err)
	}
}

func TestMalformedAnnotatedCommandsAreRefused(t *testing.T) {
	for body, want := range map[string]error{
		`{"Kind":110,"Command":{"Kind":80,"Command":{}}}`: ErrCorrupt,
		`{"Kind":11,"Command":{}}`:                        ErrCorrupt,
		`{"Kind":80}`:                                     ErrCorrupt,
		`{"Kind":80,"Command":{"Colour":1}}`:              ErrTooNew,
		`{"Kind":61,"Command":{}}`:                        ErrTooNew,

		`{"Kind":80,"Command":{},"Why":"` + strings.Repeat("x", MaxMessage+1) + `"}`: ErrCorrupt,
	} {
		if _, err := Decode(append([]byte{byte(kindAnnotated)}, body...)); !errors.Is(err, want) {
			t.Errorf("%.60s: got %v, want %v", body, err, want)
		}
	}
}
