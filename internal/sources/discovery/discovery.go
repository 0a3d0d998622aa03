package discovery

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/servertls"
	"github.com/skeinlb/skein/internal/sources/follow"
	"github.com/skeinlb/skein/internal/watch"
)

// patience is how long a new configuration waits for the first answers of its sources.
const patience = 3 * time.Second

// source lists servers. A new kind needs one of these, and a case in open.
type source interface {
	// watch calls update with all members at first and after each change, until ctx ends or the
	// source fails.
	watch(ctx context.Context, update func(listing)) error
}

// open returns the source that c describes.
func (f *Follower) open(c config.Source) (source, error) {
	if c.Kind == config.FromFile {
		return file{c.Address, f}, nil
	}
	client, err := f.newClient(c)
	client.silence = f.silence
	switch {
	case err != nil:
		return nil, err
	case c.Kind == config.FromConsul:
		return consul{client, f.consulLimit(c.Address)}, nil
	case c.Kind == config.FromKubernetes:
		return kubernetes{client}, nil
	}
	return page{client}, nil
}

// member is a server, as its source lists it. It is stored as JSON.
type member struct {
	Address netip.AddrPort `json:"address"`        // It has only the port until Host is resolved.
	Host    string         `json:"host,omitempty"` // if the source gave a DNS name
	Weight  int            `json:"weight"`

	// Drain says why the member gets no new clients. With LastResort it gets them all the same
	// while no member is ready.
	Drain      string `json:"drain,omitempty"`
	LastResort bool   `json:"last_resort,omitempty"`

	// Unknown says that the source does not know the member's health. With a check in the backend,
	// Drain does not apply then.
	Unknown bool `json:"unknown,omitempty"`

	omitted string // It says why the entry cannot be a server.
}

// Follower follows the sources of a configuration. Any goroutine may call any method.
type Follower struct {
	// Budget returns the process's budget of memory in bytes, or 0. It bounds what a source may send.
	// It may be nil, and is set before any method is called.
	Budget func() int64

	// Immutable.
	log     *slog.Logger
	dir     string // for the last answers; "": they are not stored
	certs   servertls.Store
	changes watch.Value[uint64]
	ctx     context.Context // of the feeds; it ends with Run
	stop    context.CancelFunc
	wg      sync.WaitGroup
	lists   *Lists
	silence time.Duration // of a source that has not failed
	tried   sync.Map      // triedList by config.Source
	consuls sync.Map      // *consulLimit by address

	mu sync.Mutex
	// mu guards the following.
	feeds  map[config.Source]*feed
	newest map[config.Source]bool // of the last call of Set
	served map[string][]member    // at the last call of InForce, by "backend/block"
	former map[string][]member    // those of served that are from a former source, as they are stored
}

// New returns a Follower without sources. It keeps their last answers in dir, unless that is empty.
func New(log *slog.Logger, dir string) *Follower {
	f := &Follower{log: log, dir: dir, silence: watchTime + watchGrace, feeds: map[config.Source]*feed{}}
	f.former = f.loadFormer()
	f.served = f.former
	f.ctx, f.stop = context.WithCancel(context.Background())
	f.lists = &Lists{follower: f, feeds: map[listKey]*listFeed{}}
	return f
}

// Run returns when ctx has ended and all sources are closed.
func (f *Follower) Run(ctx context.Context) {
	<-ctx.Done()
	f.mu.Lock()
	f.stop()
	f.mu.Unlock()
	f.wg.Wait()
}

// runner controls a source that runs.
type runner struct {
	ctx    context.Context
	stop   context.CancelFunc
	forget atomic.Bool // Its stored copy is not needed after the stop.
}

// run starts a source, with the copy at path unless it has a value. f.mu is held.
func (f *Follower) run(s follow.Followed, path string, log *slog.Logger) *runner {
	r := &runner{}
	r.ctx, r.stop = context.WithCancel(f.ctx)
	s.Load(path, log)
	f.wg.Go(func() {
		s.Run(r.ctx, log)
		if path != "" && r.forget.Load() {
			os.Remove(path)
		}
	})
	return r
}

func decodeJSON[T any](text []byte) (v T, err error) {
	err = json.Unmarshal(text, &v)
	return v, err
}

func (f *Follower) changed() { f.changes.Update(func(n uint64) uint64 { return n + 1 }) }

// SetCertificates replaces the certificates that may be shown to sources, by name.
func (f *Follower) SetCertificates(certs map[string][]tls.Certificate) { f.certs.Set(certs) }

// Changes is a number that grows whenever a source has other members.
func (f *Follower) Changes() *watch.Value[uint64] { return &f.changes }

// Lists returns the part of f that follows the sources of address lists.
func (f *Follower) Lists() *Lists { return f.lists }

func sourcesOf(c *config.Config) map[config.Source]bool {
	all := map[config.Source]bool{}
	for _, b := range c.Backends {
		for _, s := range b.Servers {
			if s.Source != nil {
				all[*s.Source] = true
			}
		}
	}
	return all
}

// Set begins to follow the sources of c, beside those of the configuration in force. It returns
// when each new one has answered or failed, or patience is over.
func (f *Follower) Set(c *config.Config) {
	var fresh []*feed
	f.mu.Lock()
	f.newest = sourcesOf(c)
	for from := range f.newest {
		if old := f.feeds[from]; old != nil {
			old.resolver.Set(c.Resolver)
		} else if f.ctx.Err() == nil {
			f.feeds[from] = f.start(from, c.Resolver)
			fresh = append(fresh, f.feeds[from])
		}
	}
	freshLists := f.lists.start(c)
	f.mu.Unlock()
	ctx, cancel := context.WithTimeout(f.ctx, patience)
	defer cancel()
	for _, one := range freshLists {
		one.Await(ctx)
	}
	for _, one := range fresh {
		one.Await(ctx)
	}
}

// InForce closes the sources that neither c nor a newer configuration has.
func (f *Follower) InForce(c *config.Config) {
	used := sourcesOf(c)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.remember(c)
	f.lists.inForce(c)
	for from, one := range f.feeds {
		if !used[from] && !f.newest[from] {
			delete(f.feeds, from)
			one.forget.Store(f.feedLike(from) == nil)
			one.stop()
		}
	}
}

// feedLike returns a feed that lists the same servers as from, or nil. f.mu is held.
func (f *Follower) feedLike(from config.Source) *feed {
	for other, one := range f.feeds {
		if other.Access = from.Access; other == from {
			return one
		}
	}
	return nil
}

func (f *Follower) stateOf(from *config.Source) follow.State[serverList] {
	f.mu.Lock()
	defer f.mu.Unlock()
	if one := f.feeds[*from]; one != nil {
		return one.State().Get()
	}
	return follow.State[serverList]{}
}

// Fill returns c with each block that has a source replaced by its members. A block without
// members stays, and has no address. Lists get the networks of their sources. A configuration
// without sources is returned itself.
func (f *Follower) Fill(c *config.Config) *config.Config {
	c = f.lists.fill(c)
	filled := c
	for i, b := range c.Backends {
		if !slices.ContainsFunc(b.Servers, func(s *config.Server) bool { return s.Source != nil }) {
			continue
		}
		if filled == c {
			filled = new(*c)
			filled.Backends = slices.Clone(c.Backends)
		}
		with := *b
		with.Servers = nil
		for _, s := range b.Servers {
			var members []member
			if s.Source != nil {
				f.mu.Lock()
				members, _ = f.membersOf(b, s)
				f.mu.Unlock()
			}
			with.Servers = appendServers(with.Servers, s, members, b.Check != nil)
		}
		filled.Backends[i] = &with
	}
	return filled
}

// maxWeight is that of a server in the configuration.
const maxWeight = 256

// appendServers appends a server for each member, with the settings of its block.
func appendServers(to []*config.Server, block *config.Server, members []member, checked bool) []*config.Server {
	if len(members) == 0 {
		return append(to, block)
	}
	drained := func(m member) bool { return m.Drain != "" && !(m.Unknown && checked) }
	heaviest, ready := maxWeight, false
	for _, m := range members {
		heaviest, ready = max(heaviest, m.Weight*block.Weight), ready || !drained(m)
	}
	servers := make([]config.Server, len(members))
	to = slices.Grow(to, len(members))
	for i, m := range members {
		s := &servers[i]
		*s = *block
		s.Name, s.Address = config.MemberName(block.Name, m.Address, true), m.Address
		s.Named = config.Named{Host: m.Host, Of: block.Name}
		if s.Weight *= m.Weight; s.Weight > 0 {
			s.Weight = max(1, s.Weight*maxWeight/heaviest)
		}
		if drained(m) && (ready || !m.LastResort) {
			s.Weight, s.Draining = 0, m.Drain
		}
		to = append(to, s)
	}
	return to
}

// Status is the state of one block's source.
type Status struct {
	Members int
	LeftOut string    // the numbers of entries that are not used, with the reasons
	Problem string    // why the source fails; "": it works
	Since   time.Time // when it began to fail
}

// Status returns the state of a source that Set was given.
func (f *Follower) Status(from *config.Source) Status {
	s := f.stateOf(from)
	status := Status{Members: len(s.Value.Members), LeftOut: s.Value.leftOut}
	if s.Problem != nil {
		status.Problem, status.Since = s.Problem.Error(), s.Since
	}
	return status
}

// Why says why a block has no member, and since when.
func (f *Follower) Why(block *config.Server) (why string, since time.Time) {
	switch s := f.stateOf(block.Source); {
	case s.Problem != nil:
		why, since = s.Problem.Error(), s.Since
	case s.Answered:
		why = s.Value.whyEmpty
	default:
		why = "it has not responded yet"
	}
	return fmt.Sprintf("no address of %v: %s", block.Source, why), since
}

// Changes are handled in turns. Handling them takes a time that grows with the number of servers,
// and so does the length of a turn.
const (
	longestTurn    = 750 * time.Millisecond
	serversPerTurn = 5000 // in the longest one
)

// NextTurn returns when changes among n servers may be handled again. The turns of all lengths
// begin together. So the pauses of a source and of its reader do not add up, and a change is in
// force within a second.
func NextTurn(n int) time.Time {
	turn := longestTurn
	for most := serversPerTurn / 2; n <= most && turn > longestTurn/8; most /= 2 {
		turn /= 2
	}
	now := time.Now()
	return now.Add(turn - time.Duration(now.UnixNano())%turn)
}
