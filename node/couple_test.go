package node

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/node/internal/failover"
	"github.com/skeinlb/skein/state"
)

// A summary must fit into gossip's metadata however many servers are down, and say how many it left out.
func TestASummaryOfManyDeadServersFitsAndCountsTheRest(t *testing.T) {
	verdicts := map[healthcheck.Key]healthcheck.Verdict{{Backend: "up", Server: "s"}: {Up: true}}
	for i := range 100 {
		verdicts[healthcheck.Key{Backend: "backend", Server: fmt.Sprintf("server%03d", i)}] = healthcheck.Verdict{}
	}
	b := summarize(failover.Summary{Level: 2, Version: "0.2.0"}, document.Running{}, new(serverSummarizer).summarize(nil, healthcheck.VerdictsOf(verdicts)))
	var s failover.Summary
	if err := json.Unmarshal(b, &s); err != nil {
		t.Fatal(err)
	}
	if len(b) > failover.SummaryMax || len(s.Down)+s.More != 100 || len(s.Down) == 0 {
		t.Errorf("%d bytes, %d named, %d more; want at most %d bytes and 100 in all", len(b), len(s.Down), s.More, failover.SummaryMax)
	}
	if !slices.IsSorted(s.Down) {
		t.Errorf("not in order: %v", s.Down)
	}
}

func TestANodeStartsWithWhatMostOthersSee(t *testing.T) {
	c, diags := config.Parse("t.hcl", []byte(`frontend "f" {
  bind    = ["127.0.0.1"]
  http    = 80
  backend = "b"
}
backend "b" {
  server "one" { address = "127.0.0.1:1" }
  server "two" { address = "127.0.0.1:2" }
}
`))
	if diags.HasErrors() {
		t.Fatal(diags)
	}
	meta := func(down ...string) []byte { b, _ := json.Marshal(failover.Summary{Down: down}); return b }
	members := []cluster.Member{
		{Name: "self", Alive: true, Meta: meta("b/two")}, // its own old word does not count
		{Name: "n1", Alive: true, Meta: meta("b/one")},
		{Name: "n2", Alive: true, Meta: meta("b/one", "b/two", "gone/server")},
		{Name: "n3", Alive: false, Meta: meta("b/two")}, // nor does a dead node's
		{Name: "w", Alive: true, Role: state.Witness, Meta: meta()},
	}
	got := seeds(members, "self", &state.View{Config: c})
	want := map[healthcheck.Key]bool{{Backend: "b", Server: "one"}: false}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("seeds (-want +got):\n%s", d)
	}
	if got := seeds([]cluster.Member{members[0], members[1], members[4]}, "self", &state.View{Config: c}); len(got) != 1 {
		t.Errorf("with one other balancer, and a witness, which checks nothing: %v, want what the balancer sees", got)
	}
}

func TestAddressesAsOperatorsTypeThem(t *testing.T) {
	for in, want := range map[string]string{
		"198.51.100.1": "198.51.100.1:7940", "198.51.100.1:8000": "198.51.100.1:8000", "198.51.100.1:0": "", "198.51.100.1:http": "",
	} {
		got, err := joinAddress(in)
		if (err != nil) != (want == "") || err == nil && got.String() != want {
			t.Errorf("joinAddress(%q) = %v, %v; want %q", in, got, err, want)
		}
	}
}

// What another version says of itself in gossip: more than is known here, less, or in another shape, which says nothing.
func TestASummaryOfAnotherVersion(t *testing.T) {
	for _, c := range []struct {
		meta    string
		level   int
		version string
	}{
		{`{"level":3,"version":"9","colour":{"red":1},"runs":7}`, 3, "9"},
		{`{"version":"0.1"}`, 0, "0.1"},
		{`{}`, 0, ""},
		{`{"level":"three","version":"9"}`, 0, ""},
		{`{"level":3,"vers`, 0, ""},
		{``, 0, ""},
	} {
		if s := failover.ReadSummary([]byte(c.meta)); s.Level != c.level || s.Version != c.version {
			t.Errorf("%s: %+v, want level %d of %q", c.meta, s, c.level, c.version)
		}
	}
}

func TestASummaryIsNotEncodedOnceForEachDeadServer(t *testing.T) {
	const servers = 2000
	verdicts := map[healthcheck.Key]healthcheck.Verdict{}
	for i := range servers {
		verdicts[healthcheck.Key{Backend: "b", Server: fmt.Sprint(i)}] = healthcheck.Verdict{}
	}
	var meta []byte
	down := healthcheck.VerdictsOf(verdicts)
	if n := testing.AllocsPerRun(1, func() {
		meta = summarize(failover.Summary{}, document.Running{}, new(serverSummarizer).summarize(nil, down))
	}); n > 2*servers {
		t.Errorf("%v allocations for %d servers", n, servers)
	}
	if s := failover.ReadSummary(meta); len(s.Down)+s.More != servers {
		t.Errorf("%d named and %d more, want %d in all", len(s.Down), s.More, servers)
	}
}

// What a node says of itself in its gossip: the VIPs behind which it sees too few servers in any backend, be it a route's.
func TestANodeSaysBehindWhichVIPsItSeesTooFewServers(t *testing.T) {
	c, diags := config.Parse("edge.hcl", []byte(`
vip "a" {
  address         = "198.18.1.10/24"
  minimum_servers = 2
}
vip "b" {
  address         = "198.18.1.11/24"
  minimum_servers = 1
}
vip "c" { address = "198.18.1.12/24" }
frontend "f" {
  vip     = ["a", "c"]
  http    = 80
  route "r" {
    path    = "/one"
    backend = "one"
  }
  backend = "two"
}
frontend "g" {
  vip     = "b"
  http    = 80
  backend = "two"
}
backend "one" {
  server "s1" { address = "198.18.2.1:80" }
}
backend "two" {
  server "s1" { address = "198.18.2.1:80" }
  server "s2" { address = "198.18.2.2:80" }
}
`))
	if diags.HasErrors() {
		t.Fatal(diags)
	}
	one1 := healthcheck.Key{Backend: "one", Server: "s1"}
	two1, two2 := healthcheck.Key{Backend: "two", Server: "s1"}, healthcheck.Key{Backend: "two", Server: "s2"}
	for _, x := range []struct {
		down []healthcheck.Key
		want []string
	}{
		{nil, nil},
		{[]healthcheck.Key{one1}, []string{"a"}}, // two are asked for, the backend has one: all of them
		{[]healthcheck.Key{two1}, []string{"a"}},
		{[]healthcheck.Key{two1, two2}, []string{"a", "b"}},
	} {
		verdicts := map[healthcheck.Key]healthcheck.Verdict{}
		for _, k := range x.down {
			verdicts[k] = healthcheck.Verdict{}
		}
		if got := failover.ReadSummary(summarize(failover.Summary{}, document.Running{}, new(serverSummarizer).summarize(c, healthcheck.VerdictsOf(verdicts)))).Short; !slices.Equal(got, x.want) {
			t.Errorf("down %v: short of servers behind %v, want %v", x.down, got, x.want)
		}
	}
}
