package haproxy

import (
	"slices"

	"github.com/skeinlb/skein/importer/draft"
)

// useServers gives each server that a `use-server` names a backend of its own, and b the rules
// that lead there. As in haproxy, a request goes to the other servers while that one is down.
func (t *site) useServers(b *draft.Backend) {
	made := map[string]string{}
	for _, l := range t.chosen {
		i := slices.IndexFunc(b.Servers, func(s *draft.Block) bool { return s.Name == draft.Name(l.word(1)) })
		t.now, t.counting = l, true
		when, err := t.when(l.words)
		byName := when.About("sni", "alpn") && !t.getsDecrypted() || when.About(draft.TerminatedSNI)
		if i < 0 || err != nil || t.tcp && !byName {
			t.r.note(l, draft.Decide, "skein cannot choose a server by this rule", "write a backend with only that server, and a route to it")
			continue
		}
		server := *b.Servers[i]
		if made[server.Name] == "" {
			server.Above = nil
			server.Items = slices.DeleteFunc(slices.Clone(server.Items), func(i draft.Item) bool {
				return i.Word == "weight" && server.Disabled == 0 || i.Word == "backup"
			})
			one := &draft.Backend{Original: b.Original, Place: place(l), Name: draft.Name(b.Name + "." + server.Name), TCP: b.TCP, Times: b.Times, Servers: []*draft.Block{&server}}
			one.AppendsClient = b.AppendsClient
			one.Rest.Items = slices.DeleteFunc(slices.Clone(b.Rest.Items), func(i draft.Item) bool {
				return i.Block == nil && i.Word == "" || i.Block != nil && i.Block.Kind == "sticky"
			})
			made[server.Name] = one.Name
			t.r.draft.Parts = append(t.r.draft.Parts, one)
		}
		to := made[server.Name]
		if !t.tcp {
			when = draft.And(when, draft.HasServers(to, 1))
		}
		b.Choices = append(b.Choices, draft.Rule{Place: place(l), Above: l.above, Said: l.raw, Name: to, When: when, Do: draft.To{Backend: to}})
		if t.tcp || t.cookie.no > 0 || t.stick.no > 0 {
			t.r.note(l, draft.Changed, "the server has a backend of its own, without stickiness; for tcp, no other server takes over from it", "")
		}
	}
}
