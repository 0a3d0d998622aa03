// Package servers has the commands for what operators change at run time: backend, server, list,
// map, split and ban.
package servers

import (
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/propose"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
)

// Commands makes the commands of this package for one session.
type Commands struct {
	*session.Session
	draw     *draw.Drawer
	proposer *propose.Proposer
}

// New returns the Commands of s.
func New(s *session.Session) *Commands {
	return &Commands{Session: s, draw: draw.New(s), proposer: propose.New(s)}
}
