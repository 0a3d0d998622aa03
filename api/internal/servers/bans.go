package servers

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/peers"
	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/api/internal/propose"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/state"
)

func parseNetworks(texts []string) (all []netip.Prefix, _ error) {
	for _, text := range texts {
		p, err := network(text)
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

// own returns the bans of this node's limits. Those of operators are the list config.Bans of the
// replicated state.
func (s *Handlers) own(within []netip.Prefix, lift []document.LimitBan) document.NodeBans {
	own := document.NodeBans{Bans: []document.LimitBan{}}
	if s.opts.LimitBans != nil {
		own.Bans = append(own.Bans, s.opts.LimitBans(within, lift)...)
	}
	return own
}

func (s *Handlers) GetNodeBans(w http.ResponseWriter, r *http.Request) error {
	within, err := parseNetworks(r.URL.Query()["client"])
	if err != nil {
		return err
	}
	return handler.Answer(w, s.own(within, nil))
}

func (s *Handlers) PostNodeLift(w http.ResponseWriter, r *http.Request) error {
	var req document.NodeBans
	if err := handler.Decode(r.Body, &req); err != nil {
		return err
	}
	return handler.Answer(w, s.own(nil, req.Bans))
}

// ofLimits returns the bans of all nodes within some networks, or all of them.
func (s *Handlers) ofLimits(ctx context.Context, within []netip.Prefix) ([]document.LimitBan, []document.MissingPart) {
	query, found := url.Values{}, map[document.LimitBan]document.LimitBan{}
	for _, p := range within {
		query.Add("client", p.String())
	}
	own := func() document.NodeBans { return s.own(within, nil) }
	missing := peers.Gather(ctx, s.peers, http.MethodGet, "/v1/node/bans?"+query.Encode(), nil, own, func(_ string, part document.NodeBans) error {
		for _, b := range part.Bans {
			key := document.LimitBan{Limit: b.Limit, Key: b.Key}
			b.Client, b.Seconds = cmp.Or(b.Client, found[key].Client), max(b.Seconds, found[key].Seconds)
			found[key] = b
		}
		return nil
	})
	order := func(a, b document.LimitBan) int {
		return cmp.Or(cmp.Compare(a.Limit, b.Limit), cmp.Compare(a.Client, b.Client))
	}
	return slices.SortedFunc(maps.Values(found), order), missing
}

func (s *Handlers) GetBans(w http.ResponseWriter, r *http.Request) error {
	ofLimits, missing := s.ofLimits(r.Context(), nil)
	doc := document.Bans{AsOf: s.peers.AsOf(), Bans: []document.Ban{}, Missing: missing}
	for _, e := range s.opts.Views.Get().Lists[config.Bans] {
		if !e.Until.IsZero() && e.Until.Before(time.Now()) { // Without a leader, the state still has it.
			continue
		}
		ban := document.Ban{Client: e.Prefix.String(), By: e.By, At: e.At, Until: e.Until}
		if e.Prefix.IsSingleIP() {
			ban.Client = e.Prefix.Addr().String()
		}
		doc.Bans = append(doc.Bans, ban)
	}
	for _, b := range ofLimits {
		doc.Bans = append(doc.Bans, document.Ban{Client: b.Client, Limit: b.Limit, Until: time.Now().Add(time.Duration(b.Seconds) * time.Second).Round(time.Second)})
	}
	return handler.Answer(w, doc)
}

func (s *Handlers) PostBans(w http.ResponseWriter, r *http.Request) error {
	var req document.BanRequest
	if err := handler.Decode(r.Body, &req); err != nil {
		return err
	}
	networks, err := parseNetworks(slices.Concat(req.Add, req.Remove))
	cmd := state.SetList{List: config.Bans, By: handler.Author(r), At: time.Now()}
	switch {
	case err != nil:
	case (len(req.Add) == 0) == (len(req.Remove) == 0):
		err = document.Errorf(document.CodeBadRequest, "", "the request needs either add or remove")
	case req.ExpiresSeconds < 0 || req.ExpiresSeconds > int64(LongestEntry/time.Second):
		err = document.Errorf(document.CodeBadRequest, "", "a ban can expire after a second to %d days", LongestEntry/(24*time.Hour))
	case len(req.Remove) > 0:
		err = s.lift(r.Context(), cmd, networks)
	case s.opts.Views.Get().Config == nil:
		err = document.Errorf(document.CodeNotFound, "`skein apply FILE`", "there are no clients to ban: no configuration was applied yet")
	default:
		cmd.Add = networks
		if req.ExpiresSeconds > 0 {
			cmd.Until = cmd.At.Add(time.Duration(req.ExpiresSeconds) * time.Second).Round(time.Second)
		}
		err = s.ban(r.Context(), cmd)
	}
	if err != nil {
		return err
	}
	return s.GetBans(w, r)
}

// ban proposes cmd, unless all its networks are banned for longer.
func (s *Handlers) ban(ctx context.Context, cmd state.SetList) error {
	reached, err := s.proposer.Reached(ctx, func(v *state.View) string {
		return propose.When(len(v.WithoutShorterBans(cmd).Add) == 0, "a ban with a later end is in force; `skein ban remove` ends it")
	})
	if reached || err != nil {
		return err
	}
	if err := s.refuseBanOfMost(ctx, cmd.Add); err != nil {
		return err
	}
	_, err = s.proposer.Propose(ctx, cmd)
	return err
}

// refuseBanOfMost returns an error with CodeOutage if the networks have most of the clients that
// were served in the last seconds, unless the request is forced.
func (s *Handlers) refuseBanOfMost(ctx context.Context, networks []netip.Prefix) error {
	if propose.Forced(ctx) {
		return nil
	}
	var before, after outcome.Tally
	for key, row := range s.opts.RecentClients(ctx) {
		client, err := netip.ParseAddr(key.Name)
		if err != nil || row.Counts[outcome.Served] == 0 {
			continue
		}
		before.Clients++
		if !slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(client) }) {
			after.Clients++
		}
	}
	if !outcome.Deserted(before, after) {
		return nil
	}
	line := fmt.Sprintf("this would ban %d of the %d clients that are served now", before.Clients-after.Clients, before.Clients)
	return &document.Error{Code: document.CodeOutage, Outages: []string{line}, Message: line + "; nothing was changed", Hint: phrase.ForceHint}
}

// lift ends all bans within some networks. Those of limits need no leader.
func (s *Handlers) lift(ctx context.Context, cmd state.SetList, networks []netip.Prefix) error {
	v, err := s.proposer.Current(ctx)
	if err != nil {
		v = s.opts.Views.Get()
	}
	for _, e := range v.Lists[config.Bans] {
		if slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Bits() <= e.Prefix.Bits() && p.Overlaps(e.Prefix) }) {
			cmd.Clear = append(cmd.Clear, e.Prefix)
		} else if i := slices.IndexFunc(networks, e.Prefix.Overlaps); i >= 0 && (e.Until.IsZero() || e.Until.After(time.Now())) {
			return document.Errorf(document.CodeConflict, "`skein ban remove "+e.Prefix.String()+"`", "%v is banned as a part of %v; nothing was changed", networks[i], e.Prefix)
		}
	}
	if len(cmd.Clear) > 0 {
		if _, err := s.proposer.Propose(ctx, cmd); err != nil {
			return err
		}
	}
	bans, _ := s.ofLimits(ctx, networks) // The answer names the missing nodes.
	if len(bans) > 0 {
		own := func() document.NodeBans { return s.own(nil, bans) }
		peers.Gather(ctx, s.peers, http.MethodPost, "/v1/node/bans/purge", document.NodeBans{Bans: bans}, own, func(string, document.NodeBans) error { return nil })
	} else if len(cmd.Clear) == 0 {
		handler.EffectOf(ctx).Reached = []string{"there is no such ban"}
	}
	return nil
}
