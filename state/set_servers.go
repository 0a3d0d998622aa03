package state

import (
	"fmt"
	"maps"
	"strings"

	"github.com/skeinlb/skein/internal/base/subject"
)

// SetServers is several SetServer with one state, weight, author and time, in one step and as one
// entry of the history. If one of them is refused, nothing changes.
type SetServers struct{ Each []SetServer }

func (SetServers) isCommand() {}

func (v *View) setServers(c SetServers) Result {
	if len(c.Each) == 0 {
		return refuse(Invalid, "the command names no server")
	}
	v.cloneServers()
	for _, one := range c.Each {
		if r := v.putAdmin(one); r.Code != OK {
			return r
		}
	}
	return Result{}
}

// cloneServers gives v a map of its own for putAdmin.
func (v *View) cloneServers() {
	own := make(map[ServerKey]Admin, len(v.Servers)+1)
	maps.Copy(own, v.Servers)
	v.Servers = own
}

// serversWords names the first servers of c, and counts the others.
func serversWords(c SetServers) string {
	const named = 3
	var names []string
	for _, one := range c.Each[:min(len(c.Each), named)] {
		names = append(names, ServerKey{one.Backend, one.Server}.String())
	}
	words := "servers " + strings.Join(names, ", ")
	if len(c.Each) > named {
		words += fmt.Sprintf(" and %d more", len(c.Each)-named)
	}
	return words + ": " + serverWords(c.Each[0])
}

// backends returns those of the servers, because the words name only a few.
func (c SetServers) backends() subject.Set {
	names := make([]string, len(c.Each))
	for i, one := range c.Each {
		names[i] = one.Backend
	}
	return subject.SetOf(subject.Backend, names...)
}

// onlyEnables reports whether c cannot take a server out of service.
func (c SetServer) onlyEnables() bool { return c.State == Enabled && c.Weight == nil }
