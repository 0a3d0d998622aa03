package node

import (
	"bytes"
	"context"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/state"
)

// coupleConfig: a new revision in the log, or another value of its secrets -> the engine and the checks. What the engine refuses leaves the old plan serving, and is
// shown as running < committed with the reason; it is tried again, since what was in its way, say another program's port, may go.
func (n *Node) coupleConfig(ctx context.Context) {
	var tried, secrets uint64
	var text []byte
	var again <-chan time.Time // nil: it runs, or never will
	for {
		v, viewed := n.machine.Views().Watch()
		// The number alone does not do: a cluster that was recovered may give it a second time, to another text.
		// Secrets change without a revision.
		if v.Revision.Number != tried || !bytes.Equal(v.Revision.Text, text) || v.SecretsIndex() != secrets {
			tried, text, secrets, again = v.Revision.Number, v.Revision.Text, v.SecretsIndex(), nil
			if !n.putOrSay(v) && v.ConfigError == nil {
				again = time.After(putAgain)
			}
		}
		select {
		case <-viewed:
		case <-again:
			tried = 0
		case <-ctx.Done():
			return
		}
	}
}

// putAgain is between two attempts to put the same configuration in force.
const putAgain = 5 * time.Second

// putOrSay puts the newest configuration in force, or says why it is not. An attempt that fails like the one before is no news.
func (n *Node) putOrSay(v *state.View) (ok bool) {
	tried, before := v.Revision.Number, n.running.Get()
	err := v.ConfigError
	if err == nil {
		err = n.put(v)
	}
	if err != nil && before.Tried == tried && before.Error == err.Error() {
		return false
	}
	n.running.Update(func(r api.Running) api.Running {
		r.Tried, r.Error = tried, ""
		if err != nil {
			r.Error = err.Error()
			return r
		}
		r.Revision = tried
		return r
	})
	if err != nil {
		n.log.Error("configuration refused: the one before stays in force", "revision", tried, "running", n.running.Get().Revision, "why", err)
		return false
	}
	n.log.Info("configuration runs", "revision", tried, "by", v.Revision.Author, "message", v.Revision.Message)
	return true
}

// put hands a configuration to the engine and the checks. A witness runs no traffic: every configuration suits it.
func (n *Node) put(v *state.View) error {
	if n.engine == nil || v.Config == nil {
		return nil
	}
	n.tell(n.tellCertificates) // which the configuration may name
	n.tell(n.tellTickets)      // the first client may resume a session,
	n.tell(n.tellChallenges)   // or be an authority
	c, err := n.fill(v)
	if err != nil {
		return err
	}
	return n.served.put(c, n.serve)
}

// tell has f tell the engine of the newest view, one f at a time: while one coupler puts a view in force, which takes a while, another one
// may have told of a newer one, which nobody would tell of again.
func (n *Node) tell(f func(*state.View)) {
	n.telling.Lock()
	defer n.telling.Unlock()
	f(n.machine.Views().Get())
}

// check asks the engine whether it could run c.
func (n *Node) check(c *config.Config) error {
	if n.engine == nil {
		return nil
	}
	return n.engine.Check(c)
}

// absent warns of what this host lacks for c, if it is to serve anything.
func (n *Node) absent(ctx context.Context, c *config.Config) config.Diagnostics {
	if n.engine == nil {
		return nil
	}
	return healthcheck.Absent(ctx, c)
}

// preset is what the engine has to know of c before it accepts its first client.
func (n *Node) preset(c *config.Config) engine.Preset {
	v := n.machine.Views().Get()
	n.checker.Set(healthcheck.Targets(c)) // which begins with what the agent before this one found
	p := engine.Preset{
		Admins: adminsOf(c, v), Health: healthOf(n.checker.Verdicts().Get()),
		Lists: map[string][]config.ListEntry{}, Maps: map[string][]config.MapEntry{},
	}
	for _, l := range c.Lists {
		p.Lists[l.Name] = v.ListEntries(l.Name)
	}
	for _, m := range c.Maps {
		p.Maps[m.Name] = v.MapEntries(m.Name)
	}
	return p
}
