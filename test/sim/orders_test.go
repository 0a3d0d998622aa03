package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	data "github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/testkit/need"
	"github.com/skeinlb/skein/node/acme/acmetest"
)

// proves reports whether a node can answer what an authority asks for a name.
func (n *Node) proves(name string) bool {
	for _, m := range n.view().ManagedCertificates {
		if m.Order == nil || !slices.Contains(config.ManagedNames(m.Name), name) {
			continue
		}
		for _, c := range m.Order.Challenges {
			n.engine.mu.Lock()
			known := slices.ContainsFunc(n.engine.proofs, func(p data.Challenge) bool { return p.Token == c.Token && p.Answer == c.Answer })
			n.engine.mu.Unlock()
			if known {
				return true
			}
		}
	}
	return false
}

// The leader loses power at every step of an order, before the authority has seen the step and after it has. Whoever leads next goes on with the same order:
// all nodes end up with one certificate, and the authority has seen one order and issued once. It asks its question only when every node that lives
// has the answer.
func TestAnOrderSurvivesItsLeaderAtEveryStep(t *testing.T) {
	need.FullRun(t)
	authority := acmetest.New(t, acmetest.Options{}) // outside of the bubble: some of its goroutines never end
	synctest.Test(t, func(t *testing.T) {
		w := empty(t, 71, 0)
		defer w.Close()
		w.authority = authority
		var name, step string                                     // the certificate that is ordered, and where its leader dies
		reached, dead := make(chan struct{}), make(chan struct{}) // the step is; the leader is
		die := func(s string) {
			if s == step {
				step = ""
				reached <- struct{}{}
				<-dead
			}
		}
		authority.Before = func(s string) {
			if s == acmetest.Challenge {
				for _, n := range w.running() {
					if !n.proves(name) {
						w.violate("%s is not ready to answer for %s", n.Name, name)
					}
				}
			}
			die("before " + s)
		}
		authority.After = func(s string) { die("after " + s) }
		w.found(3)
		c := newClients(w)

		steps := []string{"after " + acmetest.NewAccount} // which there is once
		for _, s := range []string{acmetest.NewOrder, acmetest.GetOrder, acmetest.Authorization, acmetest.Challenge, acmetest.Finalize, acmetest.Certificate} {
			steps = append(steps, "before "+s, "after "+s)
		}
		orders := ""
		for i, s := range steps {
			placed, issued := authority.Count(acmetest.NewOrder), authority.Count(acmetest.Finalize)
			name, step = fmt.Sprintf("s%d.example.com", i), s
			orders += fmt.Sprintf("%q, ", "acme:"+name)
			leader := w.Leader()
			text := fmt.Sprintf("%s\nacme {\n  directory = %q\n}\nfrontend \"secure\" {\n  vip = \"public\"\n  https = 443\n  certificates = [%s]\n  backend = \"shop\"\n}\n",
				edge, authority.Directory, strings.TrimSuffix(orders, ", "))
			if err := c.Apply(leader, text); err != nil {
				w.Fatalf("apply: %v", err)
			}
			select {
			case <-reached:
			case <-time.After(time.Minute):
				w.Fatalf("nothing happens %s", s)
			}
			leader.powerOff()
			dead <- struct{}{}
			w.Logf("the leader died %s", s)
			have := func() bool {
				serial := ""
				for _, n := range w.running() {
					got, _ := n.loaded().tls("acme:" + name)
					if got == "" || serial != "" && got != serial {
						return false
					}
					serial = got
				}
				return true
			}
			w.Until("all nodes have the certificate", 3*time.Minute, have)
			leader.boot()
			w.Until("the one that died has it, too", time.Minute, have)
			w.Settled(30 * time.Second)
			if p, f := authority.Count(acmetest.NewOrder)-placed, authority.Count(acmetest.Finalize)-issued; p != 1 || f != 1 {
				w.Fatalf("the leader died %s: %d orders, %d certificates", s, p, f)
			}
		}
		if n := authority.Count(acmetest.NewAccount); n != 1 {
			t.Errorf("%d accounts", n)
		}
		w.Run(time.Second)
	})
}

// A host that a command adds to a map is served with its own certificate by all nodes.
func TestAHostOfAMapGetsItsCertificate(t *testing.T) {
	authority := acmetest.New(t, acmetest.Options{})
	synctest.Test(t, func(t *testing.T) {
		w := empty(t, 72, 0)
		defer w.Close()
		w.authority = authority
		w.found(3)
		text := fmt.Sprintf("%s\nacme {\n  directory = %q\n}\nmap \"sites\" { acme = true }\n"+
			"frontend \"secure\" {\n  vip = \"public\"\n  https = 443\n  route \"sites\" { backend = map(\"sites\") }\n}\n", edge, authority.Directory)
		if err := newClients(w).Apply(w.Leader(), text); err != nil {
			w.Fatalf("apply: %v", err)
		}
		const host, name = "new.example.com", "acme:new.example.com"
		change := func(req document.MapRequest, shown bool) {
			cl := w.Leader().client()
			defer cl.Close()
			if _, err := cl.SetMap(t.Context(), "sites", req); err != nil {
				w.Fatalf("%+v: %v", req, err)
			}
			w.Until(fmt.Sprintf("all nodes follow %+v", req), time.Minute, func() bool {
				return !slices.ContainsFunc(w.running(), func(n *Node) bool {
					e := n.loaded()
					serial, _ := e.tls(name)
					e.mu.Lock()
					defer e.mu.Unlock()
					return serial == "" || e.conf.ShowsClients(name) != shown
				})
			})
		}
		change(document.MapRequest{Set: map[string]string{host: "shop"}}, true)
		change(document.MapRequest{Remove: []string{host}}, false)
		if n := authority.Count(acmetest.NewOrder); n != 1 {
			t.Errorf("%d orders", n)
		}
	})
}
