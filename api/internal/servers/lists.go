package servers

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/change"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// NetworkParameter spares a caller the whole of a long list.
var NetworkParameter = handler.Parameter{Name: "network", About: "only the entries for exactly this network or address"}

func (s *Handlers) GetLists(w http.ResponseWriter, r *http.Request) error {
	v := s.opts.Views.Get()
	var only map[netip.Prefix]bool
	if text := r.URL.Query().Get(NetworkParameter.Name); text != "" {
		p, err := network(text)
		if err != nil {
			return err
		}
		only = map[netip.Prefix]bool{p: true}
	}
	l := document.AddressLists{AsOf: s.peers.AsOf(), Lists: []document.AddressList{}}
	if v.Config != nil {
		for _, c := range v.Config.Lists {
			l.Lists = append(l.Lists, describeList(v, c, only))
		}
	}
	return handler.Answer(w, l)
}

// describeList describes the networks in only, or all if that is nil.
func describeList(v *state.View, c *config.List, only map[netip.Prefix]bool) document.AddressList {
	l := document.AddressList{Name: c.Name, Networks: []document.ListNetwork{}, UsedBy: usersOf(v.Config, c.Name)}
	if c.Source != nil {
		l.Source = c.Source.String()
	}
	type network struct {
		netip.Prefix
		document.ListNetwork
	}
	var all []network
	written := map[netip.Prefix]int{} // the index in all
	for _, p := range c.CIDRs {
		if only == nil || only[p] {
			written[p] = len(all)
			all = append(all, network{p, document.ListNetwork{In: true, File: true}})
		}
	}
	for _, e := range v.Lists[c.Name] {
		if only != nil && !only[e.Prefix] {
			continue
		}
		n := document.ListNetwork{In: e.In, Set: true, By: e.By, At: e.At, Until: e.Until}
		if i, ok := written[e.Prefix]; ok {
			n.File = true
			all[i].ListNetwork = n
			continue
		}
		all = append(all, network{e.Prefix, n})
	}
	slices.SortFunc(all, func(a, b network) int { return a.Prefix.Compare(b.Prefix) })
	for _, n := range all {
		n.Network = n.Prefix.String()
		l.Networks = append(l.Networks, n.ListNetwork)
	}
	return l
}

// usersOf returns the places that name a list.
func usersOf(c *config.Config, name string) []string {
	users := []string{}
	for _, f := range c.Frontends {
		for _, use := range []struct {
			word  string
			lists []string
		}{{"allow", f.Allow}, {"deny", f.Deny}, {"trusted", f.Trusted}, {"proxy_protocol", f.ProxyProtocol}} {
			if slices.Contains(use.lists, name) {
				users = append(users, f.Name+" ("+use.word+")")
			}
		}
	}
	seen := map[string]bool{}
	for _, when := range c.Conditions() {
		if slices.Contains(when.Lists(), name) && !seen[when.Owner] {
			seen[when.Owner], users = true, append(users, when.Owner)
		}
	}
	return users
}

func (s *Handlers) PostList(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("list")
	var req document.ListRequest
	if err := handler.Decode(r.Body, &req); err != nil {
		return err
	}
	v := s.opts.Views.Get()
	if err := knownList(v, name); err != nil {
		return err
	}
	cmd := state.SetList{List: name, ClearAll: req.ClearAll, By: handler.Author(r), At: time.Now()}
	for _, part := range []struct {
		from []string
		to   *[]netip.Prefix
	}{{req.Add, &cmd.Add}, {req.Remove, &cmd.Remove}, {req.Clear, &cmd.Clear}} {
		for _, text := range part.from {
			p, err := network(text)
			if err != nil {
				return err
			}
			*part.to = append(*part.to, p)
		}
	}
	if len(cmd.Add)+len(cmd.Remove)+len(cmd.Clear) == 0 && !cmd.ClearAll {
		return document.Errorf(document.CodeBadRequest, "", "the request has no add, remove or clear, so there is nothing to change")
	}
	if req.ExpiresSeconds != 0 {
		if req.ExpiresSeconds < 0 || req.ExpiresSeconds > int64(LongestEntry/time.Second) || len(cmd.Add)+len(cmd.Remove) == 0 {
			return document.Errorf(document.CodeBadRequest, "", "networks that are added or removed can expire after a second to %d days", LongestEntry/(24*time.Hour))
		}
		cmd.Until = cmd.At.Add(time.Duration(req.ExpiresSeconds) * time.Second).Round(time.Second)
	}
	var only map[netip.Prefix]bool
	if req.Brief {
		only = map[netip.Prefix]bool{}
		for _, p := range slices.Concat(cmd.Add, cmd.Remove, cmd.Clear) {
			only[p] = true
		}
	}
	// tidy drops what the view has already, so the view must not lag.
	v, err := s.proposer.Current(r.Context())
	if err != nil {
		return err
	}
	if cmd, err = change.KeepShutOut(v, cmd); err != nil {
		return err
	}
	tidy(v, &cmd)
	if len(cmd.Add)+len(cmd.Remove)+len(cmd.Clear) > 0 || cmd.ClearAll {
		if _, err := s.proposer.Propose(r.Context(), cmd); err != nil {
			return err
		}
		s.opts.Log.Debug("list set", "list", name, "added", len(cmd.Add), "removed", len(cmd.Remove), "cleared", len(cmd.Clear), "by", cmd.By)
	} else {
		handler.EffectOf(r.Context()).Reached = []string{fmt.Sprintf("list %q has these entries", name)}
	}
	v = s.opts.Views.Get()
	if v.Config == nil || v.Config.List(name) == nil {
		return document.Errorf(document.CodeNotFound, "", "list %q has been removed from the configuration in the meantime", name)
	}
	return handler.Answer(w, describeList(v, v.Config.List(name), only))
}

// LongestEntry bounds the time after which an entry of a list expires.
const LongestEntry = 366 * 24 * time.Hour

// tidy keeps what is set short: what would be so without it is cleared, or not set in the first place.
func tidy(v *state.View, cmd *state.SetList) {
	// v cannot say what is so after the other parts of the same request, or when an entry expires.
	if cmd.ClearAll || !cmd.Until.IsZero() || len(cmd.Clear) > 0 || len(cmd.Add) > 0 && len(cmd.Remove) > 0 {
		return
	}
	written := map[netip.Prefix]bool{}
	if v.Config != nil && v.Config.List(cmd.List) != nil {
		l := v.Config.List(cmd.List)
		if l.Source != nil { // v lacks the networks of a source.
			return
		}
		for _, p := range l.CIDRs {
			written[p] = true
		}
	}
	keep := func(ps []netip.Prefix, in bool) []netip.Prefix {
		return slices.DeleteFunc(ps, func(p netip.Prefix) bool {
			// What is so only by another runtime entry ends when that expires or is taken back.
			// An address in a wider network of the file has to outlast that network.
			stays, set := v.InList(cmd.List, p, p) != in || in && !written[p], false
			for _, e := range v.Lists[cmd.List] {
				set = set || e.Prefix == p
				stays = stays || e.Prefix.Bits() < p.Bits() && e.Prefix.Overlaps(p)
			}
			if set && !stays {
				cmd.Clear = append(cmd.Clear, p)
			}
			return !stays
		})
	}
	cmd.Add, cmd.Remove = keep(cmd.Add, true), keep(cmd.Remove, false)
}

// knownList refuses a name that is not in this node's view, with a suggestion that the log could not give.
func knownList(v *state.View, name string) error {
	if v.Config == nil {
		return document.Errorf(document.CodeNotFound, "`skein apply FILE`", "there is no list %q: no configuration was applied yet", name)
	}
	var names []string
	for _, l := range v.Config.Lists {
		if l.Name == name {
			return nil
		}
		names = append(names, l.Name)
	}
	return document.Errorf(document.CodeNotFound, phrase.Suggest(name, names, "`skein list show` shows all"), "there is no list %q", name)
}

// network reads a network or an address.
func network(text string) (netip.Prefix, error) {
	p, err := netip.ParsePrefix(text)
	if err != nil {
		a, err := netip.ParseAddr(text)
		if err != nil || a.Zone() != "" {
			return p, document.Errorf(document.CodeBadRequest, "for example: 198.51.100.0/24 or 198.51.100.7", "%q is not a network", text)
		}
		p = netip.PrefixFrom(a, a.BitLen())
	}
	switch {
	case p.Addr().Is4In6():
		return p, document.Errorf(document.CodeBadRequest, "write the IPv4 network itself", "%q is an IPv4 network written as IPv6", text)
	case p != p.Masked():
		return p, document.Errorf(document.CodeBadRequest, fmt.Sprintf("write %v for the network, or %v for the one address", p.Masked(), p.Addr()),
			"%q has address bits after its prefix length", text)
	}
	return p, nil
}
