package dataplane

import (
	"fmt"
	"slices"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
)

// uncounted is an engine whose counters must not be read: a copy of them is large.
type uncounted struct{ troubled }

func (*uncounted) Stats() engine.Stats { panic("the counters were read") }

func TestHealthHasTheCheckedServersAndReadsNoCounters(t *testing.T) {
	c, diags := config.Parse("t.hcl", []byte(`backend "checked" {
  check "tcp" {}
  server "new" { address = "127.0.0.1:1" }
  server "lost" { address = "lost.example:1" }
}
backend "plain" {
  server "one" { address = "127.0.0.1:1" }
}
`))
	if diags.HasErrors() {
		t.Fatal(diags)
	}
	p := newPlane(Options{Log: quiet, Engine: &uncounted{}})
	p.served.Set(c)
	var got []string
	for _, s := range p.Health(c).Servers {
		got = append(got, fmt.Sprint(s.Backend, "/", s.Server, " ", s.Checked, s.Up))
	}
	if want := []string{"checked/new true true", "checked/lost true false"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
