//go:build e2e

package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
)

// hostFile is what a host adds to its node.hcl: a program that notes what happens, and one that fails while there is a file "ill".
const hostFile = `
hook "note" {
  on      = ["held", "released", "unfit", "fit"]
  command = [%[1]q, %[2]q]
}

check "app" {
  command  = ["/bin/sh", "-c", "! cat \"$0/ill\" 2>/dev/null", %[2]q]
  interval = "100ms"
  rise     = 1
  fall     = 1
}

notify "ops" {
  on  = "configuration"
  url = "http://%[3]v/hook"
}
`

// A check of its host takes the address from a node, and gives it to one that is fit; where none is, it stays. The hooks of both hear of it, also on
// the node that stops, and one node of the two tells it to the operators.
func TestHostsSayWhetherTheyAreFitAndHearWhatHappens(t *testing.T) {
	s := newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	program := filepath.Join(s.dir, "note")
	s.must(os.WriteFile(program, []byte("#!/bin/sh\necho \"$SKEIN_EVENT${SKEIN_VIP:+ $SKEIN_VIP $SKEIN_ADDRESSES}\" >>\"$1/heard\"\n"), 0o755))
	told := make(chan string, 100)
	ops := s.host("ops")
	l, err := ops.Listen("tcp", netip.AddrPortFrom(ops.Addr, 80).String())
	s.must(err)
	operators := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var m struct{ Text string }
		_ = json.NewDecoder(r.Body).Decode(&m) // what is no JSON says nothing
		told <- m.Text
	})}
	go operators.Serve(l)
	defer operators.Close()
	var nodes []*fleet.Node
	for _, name := range []string{"lb1", "lb2"} {
		n, err := s.fleet.Add(name, fmt.Sprintf(hostFile, program, filepath.Join(s.dir, name), netip.AddrPortFrom(ops.Addr, 80)))
		s.must(err)
		nodes = append(nodes, n)
	}
	one, two := nodes[0], nodes[1]
	s.must(s.fleet.Boot(ctx, func(string, string) {}))
	s.must(one.Apply(ctx, "vip \"public\" {\n  address = \"198.18.0.100/24\"\n  prefer  = [\"lb1\", \"lb2\"]\n}\nfrontend \"f\" {\n  vip     = \"public\"\n  http    = 80\n  backend = \"b\"\n}\n"+
		"backend \"b\" {\n  server \"s\" { address = \"127.0.0.1:1\" }\n}\n", "first"))
	heard := func(n *fleet.Node, want string) {
		t.Helper()
		s.until(n.Name+"'s hook hears: "+want, func() bool {
			b, _ := os.ReadFile(filepath.Join(n.Dir, "heard"))
			return strings.HasSuffix(strings.TrimSpace(string(b)), want)
		})
	}
	ill := func(n *fleet.Node) {
		s.must(os.WriteFile(filepath.Join(n.Dir, "ill"), []byte("the disk is full"), 0o600))
	}
	held, released := "held public 198.18.0.100/24", "released public 198.18.0.100/24"
	heard(one, held)
	begin := time.Now()
	ill(one)
	heard(two, held)
	t.Logf("the address had moved and its hook run %v after the check's cause", time.Since(begin).Round(time.Millisecond))
	heard(one, released)
	s.wait("an alarm with the last words of the check", func(st *document.Status) bool {
		for _, a := range st.Alarms {
			if strings.Contains(a.What, `check "app": exit status 1: the disk is full`) && a.Node == "lb1" {
				return true
			}
		}
		return false
	})
	ill(two)
	heard(two, "unfit")
	s.must(os.Remove(filepath.Join(two.Dir, "ill")))
	heard(two, held+"\nunfit\nfit") // and nothing in between: it stayed
	var all []string
	s.until("the operators hear of the configuration", func() bool {
		for len(told) > 0 {
			all = append(all, <-told)
		}
		return len(all) > 0
	})
	if len(all) != 1 || !strings.HasPrefix(all[0], "configuration applied: first") {
		t.Errorf("the operators were told %q", all)
	}
	s.must(two.Stop(ctx))
	heard(two, "\nfit\n"+released) // The VIP does not return to the fitter node while that stops.
}
