package service

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"

	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/base/resident"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/node/nodefile"
	"github.com/skeinlb/skein/node/upgrade"
)

// KeepRights drops all other capabilities. Like rights.Keep, it may start the process again.
func (h Host) KeepRights(keep rights.Set, log *slog.Logger) {
	if h.system == nil {
		return
	}
	if err := h.system.keep(keep); err != nil {
		log.Warn("cannot drop unneeded capabilities", "err", err)
	}
}

// ConfineGuard gives up what a guard does not need. It may start the process again.
func (h Host) ConfineGuard(log *slog.Logger) error {
	if h.wantsUser() {
		user, err := h.system.lookup(h.system.getenv(rights.UserEnv))
		if err == nil && user.UID != 0 && !h.system.has(rights.OtherUsers) {
			err = errors.New("changing the user needs CAP_SETUID and CAP_SETGID: add them to skein-guard.service")
		}
		switch {
		case err != nil && !h.system.ownUnit().fallsBack:
			return err
		case err != nil:
			log.Warn("the guard runs as root", "err", err)
		case user.UID != 0:
			return h.system.become(user, rights.Guard, []string{"/proc"}, os.Environ())
		}
	}
	rights.ServiceUID() // The real-time loop must not read /etc/passwd.
	h.KeepRights(rights.Guard, log)
	return nil
}

// confineAgent gives up what an agent does not need. It may start the process again.
func (h Host) confineAgent(ctx context.Context, file string, parse NodeParser, log *slog.Logger) error {
	if h.system == nil {
		return nil
	}
	// A successor has the user of its predecessor, with which it shares the data for a while.
	if h.wantsUser() && !upgrade.IsSuccessor() {
		if err := h.system.dropRoot(file, parse, log); err != nil {
			return err
		}
	}
	if err := h.system.lock(); err != nil {
		log.Info("cannot lock the binary in memory", "why", err)
	} else {
		go resident.Keep(ctx)
	}
	if h.system.getenv(privsep.SocketEnv) == "" {
		if upgrade.IsSuccessor() { // Any other agent first reads node.hcl, which may be another user's.
			h.KeepRights(rights.Root, log)
		}
		return nil
	}
	h.KeepRights(rights.Network|rights.BPF, log) // It has CAP_BPF only where maps need it.
	if missing := rights.Unavailable(); missing != nil {
		log.Warn("running without protections that this kernel or container does not offer", "missing", strings.Join(missing, ", "))
	}
	return privsep.Attach(ctx)
}

func (h Host) wantsUser() bool {
	return h.system != nil && h.system.isRoot && h.system.ownUnit().user != ""
}

// dropRoot starts the process again as the service's user. It returns nil if the agent stays root.
func (s *system) dropRoot(file string, parse NodeParser, log *slog.Logger) error {
	n, err := nodefile.Read(file)
	if err != nil {
		_, explained := parse(file)
		return cmp.Or(explained, err)
	}
	u := s.ownUnit()
	c, err := s.chooseUser(u, file, n)
	switch {
	case err != nil:
		return err
	case c.fallback != nil:
		log.Warn("the agent runs as root; to switch, run `skein node run-as "+u.user+"`", "why", c.fallback)
		return nil
	case c.User.UID == 0:
		return s.returnData(n, c.User)
	case s.owner(n.DataDir) == 0:
		if err := s.checkNoAgent(n); err != nil {
			return err
		}
	}
	return s.separate(c.Options, n)
}
