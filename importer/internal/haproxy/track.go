package haproxy

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// trackedCheck converts `track`: if each server follows one on the same host in one other backend, it gets the check of that backend.
func (t *site) trackedCheck(servers []*server) *draft.Block {
	i := slices.IndexFunc(servers, func(s *server) bool { return s.track != "" })
	if i < 0 {
		return nil
	}
	backend, _, _ := strings.Cut(servers[i].track, "/")
	if other := t.r.sites[backend]; other != nil {
		if tracked := trackedServers(servers, other); tracked != nil {
			t.r.note(servers[i].line, draft.Changed, "the servers get a check of their own, the same as in "+backend+". Disabling one there does not disable it here", "")
			return other.checkOf(tracked)
		}
	}
	t.r.note(servers[i].line, draft.Decide, "a server cannot follow the state of another one", "write a `check` in this backend")
	return nil
}

// trackedServers returns the servers of other that these follow, with the port of their check; nil: one check cannot stand for all of them.
func trackedServers(servers []*server, other *site) (tracked []*server) {
	theirs := other.serversOf()
	for _, s := range servers {
		i := slices.IndexFunc(theirs, func(o *server) bool { return s.track == other.name+"/"+o.name })
		if i < 0 {
			return nil
		}
		o := *theirs[i]
		host, port, err := net.SplitHostPort(o.address)
		ownHost, ownPort, _ := net.SplitHostPort(s.address)
		c := connectionOf(&o)
		o.secureCheck, o.plainCheck, o.secure = c.secure, !c.secure, s.secure
		o.checkProxy, o.proxy, o.address = c.proxied, s.proxy, s.address
		if port != ownPort {
			o.port = cmp.Or(o.port, port)
		}
		if err != nil || host != ownHost || !o.checked || o.checkAt != "" || len(tracked) > 0 && tracked[0].port != o.port {
			return nil
		}
		tracked = append(tracked, &o)
	}
	return tracked
}
