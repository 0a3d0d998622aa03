package guard

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/vip/internal/control"
)

// This file is the old guard's half of a renewal: it checks the request, waits for long leases, and
// replaces its program. resume.go is the new guard's half.

// renewWithin is how long a guard waits for all nodes to use long leases.
const renewWithin = int64(3 * time.Second)

// renewal is a request that the guard has accepted. The zero value means that there is none.
type renewal struct {
	control.Renew
	agent    int // the process that has asked
	deadline int64
}

// programPaths returns the names under which this process was started. The first may be a link
// that leads to another version later. A guard that its agent has started has only the second.
func programPaths() (paths []string) {
	if path, err := exec.LookPath(os.Args[0]); err == nil && path != "/proc/self/exe" {
		if path, err = filepath.Abs(path); err == nil {
			paths = append(paths, path)
		}
	}
	if path, err := os.Executable(); err == nil {
		paths = append(paths, path)
	}
	return slices.Compact(paths)
}

// findProgram returns the path of this guard that now leads to the agent's binary. Only that file
// is known to start, and is locked in memory, so that a slow disk cannot prolong the pause.
func (g *guard) findProgram(want control.FileID) (string, error) {
	for _, path := range g.programs {
		if id, err := control.IdentifyFile(path); err == nil && id == want {
			return path, nil
		}
	}
	return "", fmt.Errorf("its program %s is not the binary that the agent runs", strings.Join(g.programs, " or "))
}

// beginRenewal accepts or refuses a request. A refusal here leaves the leases as short as they are.
func (g *guard) beginRenewal(c *guest, request control.Renew) {
	now := g.now()
	g.renewal = renewal{Renew: request, agent: c.pid, deadline: now + renewWithin}
	why := g.renewalObstacle(now)
	if _, err := g.findProgram(request.Program); err != nil {
		why = err.Error()
	}
	if why != "" {
		g.refuseRenewal(why)
		return
	}
	g.log.Info("guard is about to replace its program", "version", g.opts.Version)
	g.m.AnnounceRenewal(now)
}

// renewalObstacle returns why the renewal cannot take place, or "".
func (g *guard) renewalObstacle(now int64) string {
	c := g.ctl.agent()
	switch {
	case c == nil, c.pid != g.renewal.agent, c.yields > 0, now < g.relay:
		return "its agent is being replaced"
	case g.dogSay != agentFine:
		return g.dogSay.String()
	case g.refused != nil, len(g.deferred) > 0:
		return "it has not applied the newest settings"
	}
	return g.m.RenewalObstacle(now)
}

// continueRenewal replaces the program once that is safe. It runs at the end of a turn, when all
// that the machine has decided is done or queued. The leases are long by now anyway, so an obstacle
// gets the rest of the time to pass.
func (g *guard) continueRenewal() {
	now := g.now()
	switch why := g.renewalObstacle(now); {
	case why == "" && g.m.ReadyForRenewal(now) && !g.queue.busy() && !g.quit && !g.stop.Load():
		g.refuseRenewal(g.replaceProgram(now).Error())
	case now >= g.renewal.deadline:
		g.refuseRenewal(cmp.Or(why, "the other guards have not changed to long leases in time"))
	}
}

// refuseRenewal ends the request. The guard goes on as it is.
func (g *guard) refuseRenewal(why string) {
	g.log.Warn("guard keeps its program", "why", why)
	if c := g.ctl.agent(); c != nil && c.pid == g.renewal.agent {
		g.ctl.send(c, control.ToAgent{NotRenewed: why})
	}
	g.renewal = renewal{}
	g.m.CancelRenewal()
}

// replaceProgram returns only with an error, after which nothing has changed.
func (g *guard) replaceProgram(now int64) error {
	path, err := g.findProgram(g.renewal.Program)
	if err != nil {
		return err
	}
	return fmt.Errorf("run %s: %w", path, g.snapshot(now).exec(path))
}
