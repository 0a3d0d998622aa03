package plan

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	language "github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/h1"
	testneed "github.com/skeinlb/skein/internal/testkit/need"
)

// everyUse has a backend for each way in which a plan can lead to one.
const everyUse = `
map "m" {
  default = "unmapped"
  entries = { "mapped.test" = "mapped" }
}
map "names" {
  key     = sni
  default = "named"
}
frontend "web" {
  bind    = "127.0.0.1"
  http    = 80
  backend = "fallback"
  route "counted" {
    path    = "/counted"
    when    = has_servers("counted", 2)
    backend = "plain"
  }
  route "split" {
    path  = "/split"
    split = { left = 1, right = 1 }
  }
  route "files" {
    path    = "/files/*"
    backend = "files"
  }
  route "inner" {
    path     = "/inner"
    internal = true
    backend  = "inner"
  }
  route "mapped" {
    path    = "/mapped"
    backend = map("m")
  }
}
site "a.test" {
  frontend = "web"
  backend  = "plain"
  compression = "gzip"
  rule "/*" { max_body = "1MiB" }
  route "/hashed" { backend = "hashed" }
  route "/php" { backend = "php" }
  route "/one" { backend = "cookie1" }
  route "/two" { backend = "cookie2" }
}
site "b.test" {
  frontend = "web"
  backend  = "other"
  page {
    status  = 503
    backend = "sorry"
  }
  rule "/*" {
    when     = has_servers("ruled", 2)
    max_body = "2MiB"
  }
}
frontend "tls" {
  bind = "127.0.0.1"
  tcp  = 443
  route "passed" {
    sni     = "passed.test"
    backend = "passed"
  }
}
frontend "names" {
  bind = "127.0.0.1"
  tcp  = 444
  route "named" {
    sni     = "*"
    backend = map("names")
  }
}
backend "files" {
  files {
    root      = "/srv"
    otherwise = "behind"
  }
}
`

func parseEveryUse(t *testing.T) *config.Config {
	text := everyUse
	settings := map[string]string{
		"hashed": `balance = "source_hash"`, "php": `fastcgi { root = "/srv" }`, "cookie1": `sticky "cookie" {}`, "cookie2": `sticky "cookie" {}`,
	}
	for _, name := range strings.Fields("plain other fallback counted ruled left right inner mapped unmapped named passed sorry behind hashed php cookie1 cookie2") {
		text += fmt.Sprintf("backend %q {\n  servers = \"192.0.2.1:80\"\n  %s\n}\n", name, settings[name])
	}
	c, found := language.Parse("edge.hcl", []byte(text))
	if c == nil {
		t.Fatal(found)
	}
	return c
}

// withRandomServers returns c with other servers in a few backends, as DNS and sources fill it.
func withRandomServers(c *config.Config, random *rand.Rand) *config.Config {
	next := *c
	next.Backends = slices.Clone(c.Backends)
	for range random.IntN(3) {
		i := 1 + random.IntN(len(c.Backends)-1) // The first has files.
		b := *c.Backends[i]
		b.Servers = nil
		for _, host := range random.Perm(5)[:1+random.IntN(3)] {
			at := netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, byte(1 + host)}), 80)
			b.Servers = append(b.Servers, &config.Server{Name: at.String(), Address: at, Weight: 1 + random.IntN(2)})
		}
		if random.IntN(20) == 0 { // More than the servers changes.
			b.MaxRequests++
		}
		next.Backends[i] = &b
	}
	return &next
}

func TestTheServerOfACommandCompilesOnlyItsBackend(t *testing.T) {
	written := parseEveryUse(t)
	var entries []config.ServerEntry
	for c := written; len(entries) < 2; {
		old, err := Compile(c, nil)
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, config.ServerEntry{Backend: "plain", Server: fmt.Sprint("added", len(entries)), Address: "192.0.2.99:80"})
		c, _ = written.WithServers(entries)
		if changed, ok := old.changedServers(c, nil); !ok || len(changed) != 1 {
			t.Errorf("with %d entries, got the backends %v and %v, want only one", len(entries), changed, ok)
		}
	}
}

func TestAPlanThatIsChangedStepByStepEqualsOneFromNothing(t *testing.T) {
	testneed.FullRun(t)
	parsed, partial := parseEveryUse(t), 0
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		var p *Plan
		for step, c := 0, parsed; step < 40; step, c = step+1, withRandomServers(c, random) {
			old := p
			var before string
			if old != nil {
				before = decisions(old)
			}
			var err error
			if p, err = Recompile(c, old, nil); err != nil {
				t.Fatal(err)
			}
			fresh, err := Compile(c, nil)
			if err != nil {
				t.Fatal(err)
			}
			same := comparison{p, fresh, map[[2]uintptr]bool{}}
			if where := same.differs(reflect.ValueOf(*p), reflect.ValueOf(*fresh)); where != "" {
				t.Fatalf("seed %d, step %d: the plans differ at %s", seed, step, where)
			}
			if got, want := decisions(p), decisions(fresh); got != want {
				t.Fatalf("seed %d, step %d: got\n%swant\n%s", seed, step, got, want)
			}
			if old != nil && decisions(old) != before {
				t.Fatalf("seed %d, step %d: the previous plan has changed", seed, step)
			}
			if old != nil && p.Backend("files") == old.Backend("files") && !slices.Equal(p.Backends, old.Backends) {
				partial++
			}
		}
	}
	if partial < 50 {
		t.Errorf("only %d changes have kept the other backends", partial)
	}
}

// decisions describes where some requests go. It covers the closures, which cannot be compared.
func decisions(p *Plan) (all string) {
	for _, host := range []string{"a.test", "b.test", "mapped.test", "c.test"} {
		for _, path := range []string{"/", "/counted", "/mapped", "/hashed", "/php", "/one", "/files/a"} {
			var q h1.Request
			var s Scratch
			q.Parse([]byte("GET "+path+" HTTP/1.1\r\nHost: "+host+"\r\n\r\n"), h1.Limits{Head: 1000, Fields: 10})
			f, client := p.Frontend("web").ForHost([]byte(host)), netip.MustParseAddr("198.51.100.1")
			a := f.ApplyRules(f.Route(&q, client, &s), &q, q.Path, client, &s)
			b := a.Backend
			if a.Map != nil {
				b = s.Mapped
			}
			all += fmt.Sprintln(host, path, a.Name, a.MaxBody, b.Name, b == p.Backend(b.Name), b.Shares())
		}
	}
	return all
}

// comparison walks through two plans side by side.
type comparison struct {
	a, b *Plan
	seen map[[2]uintptr]bool
}

// differs returns the path to a difference, or to a backend or plan that is not the own one.
func (c comparison) differs(a, b reflect.Value) string {
	switch a.Type() {
	case reflect.TypeFor[*Live](), reflect.TypeFor[*Room](), reflect.TypeFor[*Stats](): // They outlive plans.
		return ""
	case reflect.TypeFor[*Plan]():
		return unless(a.UnsafePointer() == reflect.ValueOf(c.a).UnsafePointer(), " (another plan)")
	case reflect.TypeFor[*Backend]():
		if !a.IsNil() && a.UnsafePointer() != reflect.ValueOf(c.a.Backend(a.Elem().FieldByName("Name").String())).UnsafePointer() {
			return " (a backend of another plan)"
		}
	}
	switch a.Kind() {
	case reflect.Pointer, reflect.Interface:
		if a.IsNil() || b.IsNil() {
			return unless(a.IsNil() == b.IsNil(), " (nil)")
		}
		if a.Kind() == reflect.Pointer {
			pair := [2]uintptr{a.Pointer(), b.Pointer()}
			if c.seen[pair] || pair[0] == pair[1] {
				return ""
			}
			c.seen[pair] = true
		}
		return c.differs(a.Elem(), b.Elem())
	case reflect.Struct:
		for i := range a.NumField() {
			name := a.Type().Field(i).Name
			// The copy of a frontend that passes TLS on has no use for its routes.
			unused := name == "routes" && a.Type() == reflect.TypeFor[Frontend]() && a.FieldByName("Mode").Uint() == uint64(config.TCP)
			if name == "age" || name == "seed" || unused {
				continue
			}
			if where := c.differs(a.Field(i), b.Field(i)); where != "" {
				return "." + name + where
			}
		}
	case reflect.Slice, reflect.Array, reflect.Map:
		return c.elementsDiffer(a, b)
	case reflect.Func, reflect.UnsafePointer, reflect.Chan:
		return unless(a.IsNil() == b.IsNil(), " (nil)")
	default:
		return unless(a.Equal(b), fmt.Sprintf(" (%v, want %v)", a, b))
	}
	return ""
}

func (c comparison) elementsDiffer(a, b reflect.Value) string {
	if a.Len() != b.Len() {
		return " (length)"
	}
	if a.Kind() != reflect.Map {
		for i := range a.Len() {
			if where := c.differs(a.Index(i), b.Index(i)); where != "" {
				return fmt.Sprintf("[%d]%s", i, where)
			}
		}
		return ""
	}
	for key, value := range a.Seq2() {
		if key.Type() == reflect.TypeFor[*Backend]() {
			key = reflect.ValueOf(c.b.Backend(key.Elem().FieldByName("Name").String()))
		}
		if !b.MapIndex(key).IsValid() {
			return fmt.Sprintf("[%v] (missing)", key)
		}
		if where := c.differs(value, b.MapIndex(key)); where != "" {
			return fmt.Sprintf("[%v]%s", key, where)
		}
	}
	return ""
}

func unless(ok bool, text string) string {
	if ok {
		return ""
	}
	return text
}

func TestOtherNetworksOfAListCompileNoFrontend(t *testing.T) {
	c, found := language.Parse("edge.hcl", []byte(`list "bad" { cidrs = ["192.0.2.1"] }
frontend "web" {
  bind    = "127.0.0.1"
  http    = 80
  deny    = "bad"
  backend = "b"
}
backend "b" { servers = "192.0.2.1:80" }`))
	if c == nil {
		t.Fatal(found)
	}
	old, err := Compile(c, nil)
	if err != nil {
		t.Fatal(err)
	}
	old.SetList("bad", []config.ListEntry{{Prefix: netip.MustParsePrefix("192.0.2.3/32"), In: true}})
	filled, list := *c, *c.Lists[0]
	list.CIDRs, filled.Lists = []netip.Prefix{netip.MustParsePrefix("192.0.2.2/32")}, []*config.List{&list}
	next, err := Recompile(&filled, old, nil)
	if err != nil {
		t.Fatal(err)
	}
	denied := func(p *Plan) (hosts []byte) {
		for host := range byte(4) {
			if p.Frontend("web").Denies(netip.AddrFrom4([4]byte{192, 0, 2, host})) {
				hosts = append(hosts, host)
			}
		}
		return hosts
	}
	if got := denied(old); !slices.Equal(got, []byte{1, 3}) {
		t.Errorf("before the next plan is in force, the hosts %v are denied, want 1 and 3", got)
	}
	next.ActivateLists()
	if got := denied(next); !slices.Equal(got, []byte{2, 3}) {
		t.Errorf("the hosts %v are denied, want 2 and 3", got)
	}
	if next.Frontend("web").fallback != old.Frontend("web").fallback {
		t.Error("the frontend was compiled again")
	}
}
