package discovery

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/sources/follow"
	"github.com/skeinlb/skein/internal/sources/resolve"
	"github.com/skeinlb/skein/internal/watch"
)

// feed follows one source of servers.
type feed struct {
	*follow.Source[serverList]
	*runner
	follower *Follower
	from     config.Source
	log      *slog.Logger
	names    *resolve.Follower // of the members that are listed by name

	resolver watch.Value[config.Resolver]
	listed   watch.Value[*listing] // the last answer; nil: none yet
}

// serverList is what a source lists. It is stored as JSON, and later versions may add fields.
type serverList struct {
	Source  string   `json:"source"`  // for people
	Members []member `json:"members"` // sorted by address

	leftOut  string // It describes the entries that are no members.
	whyEmpty string // It applies while there are no members.
}

// start starts a feed with the members that the source had last. f.mu is held.
func (f *Follower) start(from config.Source, resolver config.Resolver) *feed {
	d := &feed{follower: f, from: from, log: f.log.With("source", from.String())}
	d.names = resolve.New(d.log)
	d.resolver.Set(resolver)
	d.Source = follow.New(follow.Kind[serverList]{
		Name: "servers", Watch: d.watch, RetryFirst: 100 * time.Millisecond, RetryMost: time.Second,
		Equal:   func(a, b serverList) bool { return slices.Equal(a.Members, b.Members) },
		Changed: func(serverList) { f.changed() },
		Encode:  func(s serverList) ([]byte, error) { return json.Marshal(s) },
		Decode:  decodeJSON[serverList],
	})
	if like := f.feedLike(from); like != nil && like.State().Get().Known {
		d.Seed(like.State().Get().Value)
	}
	identity := []string{string(from.Kind), from.Address, from.String(), from.Family}
	path := follow.FileFor(f.dir, strings.Join(identity, "\n"), ".json")
	d.StoreAt(path)
	d.runner = f.run(d.Source, path, d.log)
	f.wg.Go(func() { d.publish(d.ctx) })
	return d
}

// watch passes the answers of a source on, until it fails or lists too many servers.
func (d *feed) watch(ctx context.Context, answered func()) error {
	from, err := d.follower.open(d.from)
	if err != nil {
		return err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	err = from.watch(ctx, func(l listing) {
		n := 0
		for _, list := range l.lists {
			n += len(list)
		}
		if err := withinLimit(n); err != nil {
			fail(err)
			return
		}
		d.listed.Set(&l)
		answered()
	})
	return cmp.Or(context.Cause(ctx), err)
}

// withinLimit returns an error if a source lists too many servers.
func withinLimit(servers int) error {
	if servers > limits.DiscoveredServers {
		return fmt.Errorf("it lists %d servers; the limit is %d", servers, limits.DiscoveredServers)
	}
	return nil
}

// publish makes members of the answers: it resolves their names, sorts them, and drops duplicates.
func (d *feed) publish(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { _ = d.names.Run(ctx) }) // It ends only with ctx.
	for {
		l, listed := d.listed.Watch()
		resolver, resolverChanged := d.resolver.Watch()
		_, resolved := d.names.Changes().Watch()
		if l != nil {
			usable, left := l.split()
			members := resolveHosts(ctx, d.names, resolver, usable, d.State().Get().Value.Members)
			if lost := len(usable) - len(members); lost > 0 {
				left["with a name that has no address"] = lost
			}
			if ctx.Err() != nil {
				return
			}
			// Of two entries for one address, a ready one comes first and stays.
			slices.SortFunc(members, func(a, b member) int {
				if order := a.Address.Compare(b.Address); order != 0 {
					return order
				}
				return cmp.Or(cmp.Compare(a.Drain, b.Drain), cmp.Compare(b.Weight, a.Weight), cmp.Compare(a.Host, b.Host))
			})
			members = slices.CompactFunc(members, func(a, b member) bool { return a.Address == b.Address })
			d.Set(serverList{d.from.String(), members, left.String(), l.whyEmpty(left)})
			watch.Next(ctx, time.After(time.Until(NextTurn(len(members)))))
		}
		if !watch.Next(ctx, nil, listed, resolverChanged, resolved) {
			return
		}
	}
}

// SetFailing has the DNS names of the servers at these addresses looked up more often.
func (f *Follower) SetFailing(failing map[netip.AddrPort]bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, d := range f.feeds {
		d.names.SetFailing(failing)
	}
}

// resolveHosts gives the members with DNS names their addresses. One whose name has none keeps the
// address that it had before, unless DNS says that the name does not exist; else it is left out.
func resolveHosts(ctx context.Context, names *resolve.Follower, by config.Resolver, members, before []member) []member {
	hosts := &config.Backend{}
	for _, m := range members {
		if m.Host != "" {
			hosts.Servers = append(hosts.Servers, &config.Server{Named: config.Named{Host: m.Host, Port: m.Address.Port()}})
		}
	}
	c := &config.Config{Resolver: by, Backends: []*config.Backend{hosts}}
	if names.Set(ctx, c); len(hosts.Servers) == 0 {
		return members
	}
	had := map[config.Named]netip.AddrPort{}
	for _, m := range before {
		had[config.Named{Host: m.Host, Port: m.Address.Port()}] = m.Address
	}
	found := names.Fill(c).Backends[0].Servers
	for i, m := range members {
		if m.Host == "" {
			continue
		}
		if members[i].Address = found[0].Address; found[0].Lost() && names.Unanswered(found[0]) {
			members[i].Address = had[found[0].Named]
		}
		found = found[1:]
	}
	return slices.DeleteFunc(members, func(m member) bool { return !m.Address.IsValid() })
}

// newMember returns a member of weight 1 at an IP address or a DNS name.
func newMember(host string, port int) (member, error) {
	m := member{Weight: 1}
	addr, err := netip.ParseAddr(host)
	switch addr = addr.Unmap(); {
	case port < 1 || port > 65535:
		return m, fmt.Errorf("%.80q has no valid port", host)
	case err != nil && isHostName(host):
		m.Host = strings.ToLower(strings.TrimSuffix(host, "."))
	case err != nil || addr.IsUnspecified() || addr.IsMulticast() || addr.IsLinkLocalUnicast() || addr.Zone() != "":
		return m, fmt.Errorf("%.80q is not the address of a server", host)
	}
	m.Address = netip.AddrPortFrom(addr, uint16(port))
	return m, nil
}

func isHostName(s string) bool {
	s = strings.TrimSuffix(s, ".")
	_, numeric := strconv.Atoi(s[strings.LastIndexByte(s, '.')+1:])
	return s != "" && len(s) <= 253 && numeric != nil && strings.Trim(strings.ToLower(s), "abcdefghijklmnopqrstuvwxyz0123456789-_.") == ""
}
