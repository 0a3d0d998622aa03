package service

import (
	"cmp"
	"errors"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/node"
	"github.com/skeinlb/skein/node/parent"
	"github.com/skeinlb/skein/node/upgrade"
)

// choice is the user of an agent.
type choice struct {
	parent.Options
	fallback error // why the agent stays root, although the unit names another user
}

// chooseUser decides as which user the agent starts. After an error it would not start.
func (s *system) chooseUser(u unit, file string, n *config.Node) (choice, error) {
	o, why := s.options(u, file, u.user)
	// An agent cannot change the owner of its data, so one that has given up root never falls back.
	mayFallBack := u.fallsBack && s.owner(n.DataDir) == 0
	if !mayFallBack {
		return choice{Options: o}, why
	}
	if why == nil && o.User.UID != 0 {
		why = s.whyStaysRoot(o, n)
	}
	if why == nil {
		return choice{Options: o}, nil
	}
	root, err := s.options(u, file, "root")
	return choice{root, why}, err
}

// whyStaysRoot decides the fallback. Only the first start looks at the paths: at a boot, a socket
// that needs root may not exist yet.
func (s *system) whyStaysRoot(o parent.Options, n *config.Node) error {
	if node.HasServed(n.DataDir) {
		return errors.New("this host has served as root before")
	}
	return s.checkSwitch(o, n, Configuration(n))
}

// options describes the agent that the service would start as a user.
func (s *system) options(u unit, file, name string) (o parent.Options, err error) {
	o.Binary = upgrade.ProgramPath(os.Args[0])
	o.NodeFile, err = filepath.Abs(file)
	if err == nil {
		o.User, err = s.lookup(name)
	}
	for _, group := range u.groups {
		if g, err := user.LookupGroup(group); err == nil {
			group = g.Gid
		}
		if id, err := strconv.Atoi(group); err == nil {
			o.User.Groups = append(o.User.Groups, id)
		}
	}
	return o, err
}

// returnData gives the data directory back to root.
func (s *system) returnData(n *config.Node, root rights.Account) error {
	if s.owner(n.DataDir) == 0 {
		return nil
	}
	if err := cmp.Or(s.checkNoAgent(n), parent.CheckNoLinks(n.DataDir)); err != nil {
		return err
	}
	return s.giveData(n.DataDir, root)
}

// checkNoAgent keeps the data directory of a running agent from changing its owner.
func (s *system) checkNoAgent(n *config.Node) error {
	if _, err := s.agentUID(Socket(n)); err == nil {
		return advice.Errorf("stop it first", "another agent uses %s", n.DataDir)
	}
	return nil
}
