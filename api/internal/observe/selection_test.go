package observe_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/kit"
	"github.com/skeinlb/skein/state"
)

const backends = 6

// randomSites returns a configuration whose backends are reached by routes, a map and each other.
func randomSites(random *rand.Rand) string {
	var text strings.Builder
	text.WriteString("vip \"public\" { address = \"192.0.2.10/24\" }\nmap \"m\" {}\n")
	fmt.Fprintf(&text, "backend \"files\" {\n files {\n root = \"/srv\"\n otherwise = \"b%d\"\n }\n}\n", random.IntN(backends))
	for i := range backends {
		fmt.Fprintf(&text, "backend \"b%d\" {\n servers = [\"192.0.2.1:80\", \"192.0.2.%d:80\"]\n check \"tcp\" {}\n}\n", i, 2+i)
	}
	for i, last := range []string{`"files"`, `map("m")`} {
		fmt.Fprintf(&text, "frontend \"f%d\" {\n vip = \"public\"\n http = 8%[1]d\n route \"a\" {\n path = \"/a\"\n backend = \"b%d\"\n }\n route \"z\" { backend = %s }\n}\n",
			i, random.IntN(backends), last)
	}
	return text.String()
}

func TestASelectedStatusIsThatPartOfTheWholeOne(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			backend := func() string { return fmt.Sprint("b", random.IntN(backends)) }
			c := apitest.New(t, "lb1", "lb2", "lb3")
			c.Must(t, kit.SetConfig(t, c, randomSites(random)))
			time.Sleep(time.Second) // The nodes take up the revision.
			agent := c.Client(t, "lb1")
			for range 10 {
				down, node := backend(), c.Nodes[fmt.Sprint("lb", 1+random.IntN(3))]
				node.Set(func(w *apitest.World) {
					w.Dead = node != c.Nodes["lb1"] && random.IntN(4) == 0
					w.Edit = func(r *document.NodeReport) {
						r.Backends = []document.BackendReport{{Backend: down, Panic: true, Waiting: 3}}
						r.Sources = []document.SourceReport{{Backend: down, Servers: "pool", LeftOut: "1 critical"}}
						r.Files = []document.FileReport{{Object: "configuration"}}
						for i := range r.Servers {
							r.Servers[i].Up = r.Servers[i].Backend != down
						}
					}
				})
				c.Must(t, state.SetServer{Backend: backend(), Server: "192.0.2.1:80", Weight: new(random.IntN(3))})
				synctest.Wait()

				part := document.Selection{Backends: []string{backend(), backend(), "files", "unknown"}[:random.IntN(5)], Files: random.IntN(2) == 0}
				whole, err := agent.Status(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				narrow, err := agent.StatusOf(t.Context(), part)
				if err != nil {
					t.Fatal(err)
				}
				if got, want := asJSON(narrow), asJSON(partOf(whole, part)); got != want {
					t.Fatalf("seed %d, %+v: got\n%s\nwant\n%s", seed, part, got, want)
				}
			}
		})
	}
}

// partOf cuts a whole status down, without the code that is under test.
func partOf(s *document.Status, part document.Selection) *document.Status {
	other := func(backend string) bool { return !slices.Contains(part.Backends, backend) }
	s.Verdict, s.Reasons, s.Findings, s.Problems, s.Alarms, s.Certificates = "", s.Reasons[:0], s.Findings[:0], s.Problems[:0], s.Alarms[:0], s.Certificates[:0]
	s.Backends = slices.DeleteFunc(s.Backends, func(b document.BackendStatus) bool { return other(b.Name) })
	for _, n := range s.Nodes {
		if r := n.Report; r != nil {
			r.Servers = slices.DeleteFunc(r.Servers, func(one document.ServerReport) bool { return other(one.Backend) })
			r.Backends = slices.DeleteFunc(r.Backends, func(one document.BackendReport) bool { return other(one.Backend) })
			r.Sources = slices.DeleteFunc(r.Sources, func(one document.SourceReport) bool { return other(one.Backend) })
			if !part.Files {
				r.Files = nil
			}
		}
	}
	return s
}

func asJSON(s *document.Status) string {
	s.AsOf.At = time.Time{} // A dead node delays each answer.
	for _, n := range s.Nodes {
		if n.Report != nil {
			n.Report.At = time.Time{}
		}
	}
	text, _ := json.Marshal(s) // It has just been read from JSON.
	return string(text)
}
