package state

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/testkit/need"
	"github.com/skeinlb/skein/state/sticky"
)

// shopFile is a configuration with one thing of each kind that a command can set.
type shopFile struct {
	servers string // such as "web1=1 web2=2", with the last number of each address
	weight  int    // of web1
	office  string // It is the contractor's address, the network around it, or empty.
	tenant  string // the backend of the map's key
	green   int    // its share
	build   int    // the address of green's server
	trial   bool   // It has the backend "trial".
	www     bool   // Both sites have another first host.
}

const (
	contractor = "198.51.100.7/32"
	campus     = "198.51.100.0/24"
)

func (f shopFile) text() []byte {
	var b strings.Builder
	label := func(host string) string {
		if f.www {
			return "http://www." + host + ", http://" + host
		}
		return "http://" + host
	}
	fmt.Fprintf(&b, "list \"office\" { cidrs = [\"203.0.113.1\", %q] }\n", cmp.Or(f.office, "203.0.113.2"))
	entry := ""
	if f.tenant != "" {
		entry = fmt.Sprintf(`, "t.test" = %q`, f.tenant)
	}
	fmt.Fprintf(&b, "map \"tenants\" { entries = { \"other.test\" = \"east\"%s } }\n", entry)
	fmt.Fprintf(&b, "site %q {\n allow = \"office\"\n sticky \"table\" { key = client }\n", label("shop.test"))
	for server := range strings.FieldsSeq(cmp.Or(f.servers, "web1=1")) {
		name, host, _ := strings.Cut(server, "=")
		weight := 1
		if name == "web1" {
			weight = max(f.weight, 1)
		}
		fmt.Fprintf(&b, " server %q {\n address = \"192.0.2.%s:80\"\n weight = %d\n }\n", name, host, weight)
	}
	fmt.Fprintf(&b, "}\nsite %q { split = { blue = %d, green = %d } }\n", label("app.test"), 100-f.green, f.green)
	backends := []string{"blue", "east", "west"}
	if f.trial {
		backends = append(backends, "trial")
	}
	for i, name := range backends {
		fmt.Fprintf(&b, "backend %q { servers = \"192.0.2.%d:80\" }\n", name, 200+i)
	}
	fmt.Fprintf(&b, "backend \"green\" { servers = \"192.0.2.%d:80\" }\n", 100+f.build)
	return []byte(b.String())
}

// shopStory applies revisions and commands as the API would. A refused command changes nothing.
type shopStory struct {
	*log
	parse Parser
	now   time.Time
	skew  *rand.Rand // Each step has the clock of some host; nil: All agree.
}

func newShopStory(t *testing.T, parse Parser) *shopStory {
	return &shopStory{log: undoCluster(t, Level), parse: parse, now: testTime}
}

func shopParser(t *testing.T) Parser {
	return RememberParses(func(text []byte) *config.Config {
		conf, found := config.Parse("edge.hcl", text)
		if conf == nil {
			t.Fatalf("%v in\n%s", found, text)
		}
		return conf
	})
}

func (s *shopStory) clock() time.Time {
	s.now = s.now.Add(time.Second)
	if s.skew == nil {
		return s.now
	}
	return s.now.Add(time.Duration(s.skew.IntN(3)-1) * time.Hour)
}

func (s *shopStory) revise(cmd SetConfig) *shopStory {
	conf := s.parse(cmd.Text)
	cmd.Scope, cmd.BasedOn, cmd.At, cmd.DropEntries = ScopeOf(conf), s.view.Revision.Number, s.clock(), true
	s.must(s.view.Complete(cmd, conf, s.parse))
	return s
}

func (s *shopStory) file(f shopFile) *shopStory { return s.revise(SetConfig{Text: f.text()}) }

func (s *shopStory) watched(f shopFile) *shopStory {
	return s.revise(SetConfig{Text: f.text(), Confirm: time.Minute, Watch: true})
}

func (s *shopStory) restore(f shopFile, settings ...Setting) *shopStory {
	return s.revise(SetConfig{Text: f.text(), Replace: true, Settings: settings, Kind: ByRestore})
}

func (s *shopStory) rollback(number uint64) *shopStory {
	r, _ := s.view.FormerRevision(number)
	return s.revise(SetConfig{Text: r.Text, Undo: number, Kind: ByRollback})
}

func (s *shopStory) automaticRollback() *shopStory {
	r, _ := s.view.Back()
	return s.revise(SetConfig{Text: r.Text, Undo: r.Number, Kind: ByAutomaticRollback})
}

func (s *shopStory) shop() *config.Backend {
	i := slices.IndexFunc(s.view.Config.Backends, func(b *config.Backend) bool { return strings.HasSuffix(b.Name, "shop.test") })
	return s.view.Config.Backends[i]
}

func (s *shopStory) state(server string, to AdminState) *shopStory {
	s.do(SetServer{Backend: s.shop().Name, Server: server, State: to, At: s.clock()})
	return s
}

func (s *shopStory) weigh(weight int) *shopStory {
	s.do(SetServer{Backend: s.shop().Name, Server: "web1", Weight: &weight, At: s.clock()})
	return s
}

// server adds a server, or removes it if host is 0.
func (s *shopStory) server(name string, host int) *shopStory {
	cmd := EditServer{ServerKey: ServerKey{s.shop().Name, name}, ServerEntry: ServerEntry{At: s.clock()}}
	if host > 0 {
		cmd.Address = fmt.Sprintf("192.0.2.%d:80", host)
		written := s.view.Written().Backend(cmd.Backend).Server(name)
		cmd.Written = written != nil && written.Where() == cmd.Address
	}
	s.do(cmd)
	return s
}

func (s *shopStory) admit(in bool) *shopStory {
	cmd, one := SetList{List: "office", At: s.clock()}, []netip.Prefix{netip.MustParsePrefix(contractor)}
	if in {
		cmd.Add = one
	} else {
		cmd.Remove = one
	}
	s.must(cmd)
	return s
}

// lead sets the map's key, or removes it if backend is empty.
func (s *shopStory) lead(backend string) *shopStory {
	cmd := SetMap{Map: "tenants", At: s.clock(), Remove: []string{"t.test"}}
	if backend != "" {
		cmd.Remove, cmd.Set = nil, []config.MapEntry{{Key: "t.test", Backend: backend}}
	}
	s.do(cmd)
	return s
}

func (s *shopStory) share(green int) *shopStory {
	shares := []config.Share{{Backend: "blue", Weight: 100 - green}, {Backend: "green", Weight: green}}
	s.must(SetSplit{Split: config.SplitsOf(s.view.Config)[0].Name, SplitEntry: SplitEntry{Shares: shares, At: s.clock()}})
	return s
}

// inForce returns what clients get, without the names of the sites.
func (s *shopStory) inForce() []string {
	v, shop := s.view, s.shop()
	var servers, facts []string
	for _, server := range shop.Servers {
		servers = append(servers, fmt.Sprintf("%s=%d", server.Name, server.Address.Addr().As4()[3]))
		if set := v.Admin(shop.Name, server.Name); set.State != Enabled {
			facts = append(facts, server.Name+" "+string(set.State))
		}
	}
	slices.Sort(servers)
	slices.Sort(facts)
	if web1 := shop.Server("web1"); web1 != nil {
		weight := v.Admin(shop.Name, "web1").Weight
		if weight < 0 {
			weight = web1.Weight
		}
		facts = append(facts, fmt.Sprint("weight ", weight))
	}
	tenant := "none"
	for _, e := range slices.Concat(v.Config.Map("tenants").Entries, v.MapEntries("tenants")) {
		if e.Key == "t.test" {
			tenant = cmp.Or(e.Backend, "none")
		}
	}
	split := config.SplitsOf(v.Config)[0]
	shares, _ := v.SplitInForce(split.Name, split.Shares)
	return append(facts, strings.Join(servers, " "), "tenant "+tenant, fmt.Sprint("green ", config.WeightOf(shares.Shares, "green")),
		fmt.Sprint("contractor ", v.InList("office", netip.MustParsePrefix(contractor), netip.Prefix{})))
}

func TestARollbackTakesBackFilesAndNotCommands(t *testing.T) {
	type f = shopFile
	two, parse := f{servers: "web1=1 web2=2"}, shopParser(t)
	for name, c := range map[string]struct {
		play func(*shopStory)
		want []string
	}{
		"a finished release stays after a mistake beside it": {func(s *shopStory) {
			s.file(f{}).share(100).watched(f{green: 100, trial: true}).automaticRollback()
		}, []string{"green 100"}},
		"an address stays out after the file that agreed has failed": {func(s *shopStory) {
			s.file(f{office: contractor}).admit(false).watched(f{}).automaticRollback()
		}, []string{"contractor false"}},
		"two watched files have each ended a command": {func(s *shopStory) {
			s.file(two).weigh(7).server("web3", 3).watched(f{servers: two.servers, weight: 7}).
				watched(f{servers: "web1=1 web2=2 web3=3", weight: 7}).automaticRollback()
		}, []string{"weight 7", "web1=1 web2=2 web3=3"}},
		"a drain during the watch outlasts it": {func(s *shopStory) {
			s.file(two).watched(f{servers: two.servers, weight: 3}).state("web2", Drain).automaticRollback()
		}, []string{"web2 drain", "weight 1"}},
		"the later removal wins over the admission that returns": {func(s *shopStory) {
			s.file(f{}).admit(true).watched(f{office: contractor}).admit(false).automaticRollback()
		}, []string{"contractor false"}},
		"a removal from a network that goes is kept for the address that returns": {func(s *shopStory) {
			s.file(f{office: contractor}).file(f{office: campus}).admit(false).rollback(1)
		}, []string{"contractor false"}},
		"a release that a command has abandoned is not resumed": {func(s *shopStory) {
			s.file(f{}).share(60).file(f{green: 60}).share(0).rollback(1)
		}, []string{"green 0"}},
		"shares for another build go with it": {func(s *shopStory) {
			s.file(f{}).share(20).file(f{green: 30, build: 1}).share(90).rollback(1)
		}, []string{"green 20"}},
		"a tenant that has left stays away": {func(s *shopStory) {
			s.file(f{tenant: "west"}).watched(f{tenant: "east"}).lead("").automaticRollback()
		}, []string{"tenant none"}},
		"a tenant whose backend goes is where it was": {func(s *shopStory) {
			s.file(f{}).lead("west").file(f{trial: true}).lead("trial").rollback(1)
		}, []string{"tenant west"}},
		"a server of the new pool does not join the old one": {func(s *shopStory) {
			s.file(f{}).server("extra", 4).file(f{servers: "web1=8"}).server("late", 9).rollback(1)
		}, []string{"extra=4 web1=1"}},
		"a machine that was given up does not return": {func(s *shopStory) {
			s.file(f{}).server("web2", 2).file(two).server("web2", 0).rollback(1)
		}, []string{"web1=1"}},
		"undoing a restore brings back what it has replaced": {func(s *shopStory) {
			backup := Setting{Kind: MapSetting, Object: "tenants", Key: "t.test", Value: "east", At: testTime.Add(-time.Hour)}
			s.file(two).lead("west").state("web1", Disabled).restore(two, backup).rollback(1)
		}, []string{"tenant west", "web1 disabled"}},
		"a rename keeps all": {func(s *shopStory) {
			s.file(two).state("web2", Disabled).server("web3", 3).share(40).file(f{servers: two.servers, www: true})
		}, []string{"web2 disabled", "web1=1 web2=2 web3=3", "green 40"}},
		"commands under the new name go back to the old one": {func(s *shopStory) {
			s.file(two).share(40).watched(f{servers: two.servers, www: true}).state("web2", Drain).share(70).automaticRollback()
		}, []string{"web2 drain", "green 70"}},
		"a server that was enabled under the new name stays so": {func(s *shopStory) {
			s.file(two).state("web2", Drain).file(f{servers: two.servers, www: true}).state("web2", Enabled).rollback(1)
		}, []string{"web1=1 web2=2", "!web2 drain"}},
		"a rename that changes a weight ends only that": {func(s *shopStory) {
			s.file(two).weigh(9).share(40).file(f{servers: two.servers, www: true, weight: 2})
		}, []string{"weight 2", "green 40"}},
	} {
		for seed := range uint64(4) {
			s := newShopStory(t, parse)
			s.skew = rand.New(rand.NewPCG(seed, 0))
			c.play(s)
			for _, want := range c.want {
				fact, absent := strings.CutPrefix(want, "!")
				if slices.Contains(s.inForce(), fact) == absent {
					t.Errorf("%s, clocks %d: got %q, want %q", name, seed, s.inForce(), want)
				}
			}
		}
	}
}

func drawShopFile(r *rand.Rand, f shopFile) shopFile {
	pick := func(of ...string) string { return of[r.IntN(len(of))] }
	for range 2 {
		switch r.IntN(7) {
		case 0:
			f.servers = pick("web1=1", "web1=1 web2=2", "web1=1 web2=3", "web1=1 web3=2", "web3=3", "web1=8 web2=9")
		case 1:
			f.weight = r.IntN(3)
		case 2:
			f.office = pick("", contractor, campus)
		case 3:
			f.tenant = pick("", "east", "west")
		case 4:
			f.green = 50 * r.IntN(3)
		case 5:
			f.build = r.IntN(2)
		case 6:
			f.trial = !f.trial
		}
	}
	return f
}

// drawCommand runs a command, and returns the fact that it has shut out with, or "".
func (s *shopStory) drawCommand(r *rand.Rand) (shutOut string) {
	server := fmt.Sprint("web", 1+r.IntN(3))
	switch r.IntN(7) {
	case 0:
		s.state(server, []AdminState{Enabled, Drain, Disabled}[r.IntN(3)])
	case 1:
		s.weigh(r.IntN(3) * 4)
	case 2:
		s.server(server, r.IntN(4))
	case 3:
		s.share(25 * r.IntN(5))
	case 4:
		s.lead([]string{"east", "west", "trial"}[r.IntN(3)]).admit(true)
	case 5:
		s.admit(false)
		return "contractor false"
	case 6:
		s.lead("")
		return "tenant none"
	}
	return ""
}

// playDrawn plays the story of a seed, and returns what was in force after each step. renames
// decides which files have the other first host.
func (s *shopStory) playDrawn(seed uint64, renames func() bool) (course []string) {
	r, f := rand.New(rand.NewPCG(seed, 1)), shopFile{}
	s.file(f)
	var shutOut []string // since the last file or other command
	for range 14 {
		before, number := s.inForce(), s.view.Revision.Number
		switch dice := r.IntN(12); {
		case dice < 4:
			f, shutOut = drawShopFile(r, f), nil
			f.www = renames()
			[]func(shopFile) *shopStory{s.file, s.file, s.watched, func(f shopFile) *shopStory { return s.restore(f) }}[dice](f)
		case dice == 4:
			s.rollback(1 + r.Uint64N(number))
		case dice == 5 && s.view.Unconfirmed != nil:
			s.automaticRollback()
		default:
			if fact := s.drawCommand(r); fact == "" {
				shutOut = nil
			} else {
				shutOut = append(shutOut, fact)
			}
		}
		for _, fact := range shutOut {
			if !slices.Contains(s.inForce(), fact) {
				s.t.Fatalf("seed %d: revision %d has undone %q after %q", seed, s.view.Revision.Number, fact, course)
			}
		}
		if s.view.Revision.Number > number && r.IntN(3) == 0 {
			if got := s.rollback(number).inForce(); !slices.Equal(got, before) {
				s.t.Fatalf("seed %d: undoing revision %d gives %q, want %q", seed, number+1, got, before)
			}
		}
		course = append(course, strings.Join(s.inForce(), ", "))
	}
	return course
}

// Undoing a revision restores exactly what was in force, and no rollback lets in whom a later command
// has shut out. Neither the hosts' clocks nor the names of the sites change any result.
func TestDrawnStoriesOfFilesCommandsAndRollbacks(t *testing.T) {
	seeds, parse := uint64(400), shopParser(t)
	if need.Shortened(t) {
		seeds = 60
	}
	for seed := range seeds {
		want := newShopStory(t, parse).playDrawn(seed, func() bool { return false })
		other := newShopStory(t, parse)
		other.skew = rand.New(rand.NewPCG(seed, 2))
		got := other.playDrawn(seed, func() bool { return other.skew.IntN(2) == 0 })
		for i := range want {
			if got[i] != want[i] {
				t.Fatalf("seed %d, step %d: got %q with renames and skewed clocks, want %q", seed, i, got[i], want[i])
			}
		}
	}
}

func TestARenamedSiteKeepsItsStickyTableFromLevel15On(t *testing.T) {
	old, renamed := sticky.ID("shop.test"), sticky.ID("www.shop.test")
	for level, want := range map[int]uint64{RenamedTableLevel - 1: renamed, RenamedTableLevel: old} {
		s := &shopStory{log: undoCluster(t, level), parse: shopParser(t), now: testTime}
		s.file(shopFile{}).file(shopFile{www: true}).file(shopFile{www: true, weight: 2})
		if got := s.view.Scope.Tables[0].ID; got != want {
			t.Errorf("level %d: got the table %x, want %x", level, got, want)
		}
		if got := needs(SetConfig{Scope: s.view.Scope}); (got == RenamedTableLevel) != (want == old) {
			t.Errorf("level %d: its revision needs level %d", level, got)
		}
		if got := s.rollback(1).view.Scope.Tables[0].ID; got != old {
			t.Errorf("level %d: got the table %x after the rollback, want %x", level, got, old)
		}
	}
}

func TestBansMakeARollbackParseNoTextBetween(t *testing.T) {
	s := newShopStory(t, shopParser(t))
	s.file(shopFile{}).file(shopFile{weight: 2}).file(shopFile{weight: 3})
	s.must(SetList{List: config.Bans, Add: []netip.Prefix{netip.MustParsePrefix(contractor)}})
	first, _ := s.view.FormerRevision(1)
	s.view.Complete(SetConfig{Text: first.Text, Undo: 1}, s.parse(first.Text), func([]byte) *config.Config {
		t.Error("a text between was parsed")
		return nil
	})
}
