package revisions_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/kit"
	"github.com/skeinlb/skein/state"
)

// operator types commands at a pair, each a second after the previous one.
type operator struct {
	*testing.T
	cluster *apitest.Cluster
	api     *client.Client
}

func withOperator(t *testing.T, level int, play func(operator)) {
	synctest.Test(t, func(t *testing.T) {
		c := apitest.NewAt(t, level, "lb1", "lb2")
		play(operator{t, c, c.Client(t, "lb1")})
	})
}

func (o operator) view() *state.View { return o.cluster.Nodes["lb2"].View() }

func (o operator) must(err error) {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
	time.Sleep(time.Second)
}

func (o operator) send(req document.ApplyRequest) {
	o.Helper()
	req.BasedOn = &o.view().Revision.Number
	o.must(o.api.Apply(client.WithForce(o.Context()), req, func(document.ApplyEvent) {}))
}

func (o operator) apply(text string) {
	o.Helper()
	o.send(document.ApplyRequest{File: "edge.hcl", Text: text})
}

func (o operator) rollBackTo(number uint64) {
	o.Helper()
	back, _ := o.view().FormerRevision(number)
	o.send(document.ApplyRequest{File: fmt.Sprint("revision ", number), Text: string(back.Text)})
}

// edit adds servers to the pool, as in "+b2", and removes them, as in "-a".
func (o operator) edit(commands string) {
	o.Helper()
	for c := range strings.FieldsSeq(commands) {
		var err error
		if c[0] == '+' {
			_, err = o.api.AddServer(o.Context(), "shop.test", c[1:2], document.NewServer{Address: "192.0.2." + c[2:] + ":80"})
		} else {
			_, err = o.api.RemoveServer(o.Context(), "shop.test", c[1:2])
		}
		o.must(err)
	}
}

func (o operator) wantServers(want string) {
	o.Helper()
	var got []string
	for _, s := range o.view().Config.Backend("shop.test").Servers {
		got = append(got, fmt.Sprint(s.Name, s.Address.Addr().As4()[3]))
	}
	if got := strings.Join(got, " "); got != want {
		o.Errorf("got the servers %q, want %q", got, want)
	}
}

// pool returns a site whose servers are each a letter for the name, and a digit for the address.
func pool(servers string) string {
	text := "site \"http://shop.test\" {\n"
	for s := range strings.FieldsSeq(servers) {
		text += fmt.Sprintf("  server %q { address = \"192.0.2.%s:80\" }\n", s[:1], s[1:])
	}
	return text + "}\n"
}

const otherSite = "site \"http://wiki.test\" { servers = \"192.0.2.99:80\" }\n"

func TestAServerEntryStaysUntilTheFileChangesThatServer(t *testing.T) {
	for _, c := range []struct{ name, base, commands, before, file, after string }{
		{"another site is added", "a1 b2", "+c3 -b", "a1 c3", "a1 b2", "a1 c3"},
		{"the only server is replaced", "a1", "+b2 -a", "b2", "a1", "b2"},
		{"the file adds another", "a1", "+b2", "a1 b2", "a1 c3", "a1 c3 b2"},
		{"the file moves another", "a1 c3", "+b2", "a1 c3 b2", "a1 c4", "a1 c4 b2"},
		{"the file renames the others", "a1", "+b2", "a1 b2", "z1", "z1 b2"},
		{"the file replaces all", "a1 c3", "+b2", "a1 c3 b2", "a4 c5", "a4 c5"},
		{"the file has caught up", "a1 b2", "+c3 -b", "a1 c3", "a1 c3", "a1 c3"},
		{"the file has it by another name", "a1", "+b2", "a1 b2", "a1 c2", "a1 c2"},
		{"the file has it at another address", "a1", "+b2", "a1 b2", "a1 b3", "a1 b3"},
		{"the file moves the removed one", "a1 b2", "-b", "a1", "a1 b3", "a1 b3"},
		{"the file leaves only the removed one", "a1 b2", "-b", "a1", "b2", "b2"},
		{"it has returned at another address", "a1 b2", "-a +a3", "b2 a3", "a1 b2", "b2 a3"},
		{"it has returned", "a1 b2", "-a +a1 +d4 +c3", "a1 b2 d4 c3", "a1 b2", "a1 b2 d4 c3"},
		{"it has come and gone", "a1", "+b2 -b", "a1", "a1 b2", "a1 b2"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withOperator(t, state.Level, func(o operator) {
				o.apply(pool(c.base))
				o.edit(c.commands)
				o.wantServers(c.before)
				if r := o.view().Revision; r.Number != 1 || string(r.Text) != pool(c.base) {
					o.Errorf("the commands have made revision %d:\n%s", r.Number, r.Text)
				}
				plan, err := o.api.Plan(o.Context(), document.PlanRequest{Text: pool(c.file) + otherSite})
				o.must(err)
				entries := len(o.view().ServerEntries)
				o.apply(pool(c.file) + otherSite)
				o.wantServers(c.after)
				if ended := entries - len(o.view().ServerEntries); ended != len(plan.Runtime) {
					o.Errorf("%d entries have ended, and the plan lists %v", ended, plan.Runtime)
				}
				o.rollBackTo(1)
				o.wantServers(c.before)
			})
		})
	}
}

func TestAnAddedServerNeverJoinsAnotherPool(t *testing.T) {
	t.Run("by a rollback", func(t *testing.T) {
		withOperator(t, state.Level, func(o operator) {
			o.apply(pool("a1"))
			o.edit("+b2")
			o.apply(pool("a5"))
			o.edit("+b6 +c7")
			o.apply(pool("a8"))
			o.rollBackTo(2)
			o.wantServers("a5 b6 c7")
			o.rollBackTo(1)
			o.wantServers("a1 b2")
		})
	})
	t.Run("by a revision after an unconfirmed one", func(t *testing.T) {
		withOperator(t, state.Level, func(o operator) {
			o.apply(pool("a1"))
			o.edit("+b2")
			o.send(document.ApplyRequest{Text: pool("a5"), ConfirmSeconds: 600})
			o.edit("+c6")
			if o.view().Unconfirmed == nil {
				o.Error("a server has ended the wait for a confirmation")
			}
			o.apply(pool("a5") + otherSite)
			o.wantServers("a5 c6")
		})
	})
}

func TestARollbackRestoresNoServerThatWasRemovedSince(t *testing.T) {
	for _, c := range []struct{ name, base, commands, later string }{
		{"the file has it", "a1", "+c3", ""},
		{"the file has dropped it", "a1", "+c3", "a1"},
		{"the previous file has it at another address", "a1 c2", "-c +c3", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			withOperator(t, state.Level, func(o operator) {
				o.apply(pool(c.base))
				o.edit(c.commands + " +d4")
				o.apply(pool("a1 c3 d4"))
				o.edit("-c")
				if c.later != "" {
					o.apply(pool(c.later))
				}
				o.rollBackTo(1)
				o.wantServers("a1 d4")
				o.rollBackTo(2)
				o.wantServers("a1 d4")
			})
		})
	}
}

func TestARollbackRestoresNoServerThatWasRemovedByAnotherName(t *testing.T) {
	withOperator(t, state.Level, func(o operator) {
		o.apply(pool("a1"))
		o.edit("+c3 +d4")
		o.apply(pool("a1 z3 d4"))
		o.edit("-z")
		o.rollBackTo(1)
		o.wantServers("a1 d4")
	})
}

func TestADrainStaysWhenTheFileTakesOverAnAddedServer(t *testing.T) {
	withOperator(t, state.Level, func(o operator) {
		o.apply(pool("a1"))
		o.edit("+b2")
		_, err := o.api.SetServer(o.Context(), "shop.test", "b", document.ServerRequest{State: new("drain"), Weight: new(5)})
		o.must(err)
		o.apply(pool("a1 b2"))
		if got := o.view().Admin("shop.test", "b"); got.State != state.Drain || got.Weight != 5 || len(o.view().ServerEntries) > 0 {
			o.Errorf("got %+v, and the entries %v", got, o.view().ServerEntries)
		}
	})
}

// This needs no new level, so it holds in a mixed pair too.
func TestWeightsNetworksAndKeysEndWhenTheFileChangesThem(t *testing.T) {
	text := func(networks, keys string, weight int) string {
		return fmt.Sprintf(`list "office" { cidrs = ["203.0.113.0/24", %s] }
map "hosts" { entries = { "w.test" = "shop.test", %s } }
site "http://shop.test" {
  allow = "office"
  server "a" { address = "192.0.2.1:80" }
  server "b" {
    address = "192.0.2.2:80"
    weight  = %d
  }
}
`, networks, keys, weight)
	}
	for _, level := range []int{state.EntryLevel - 1, state.Level} {
		withOperator(t, level, func(o operator) {
			want := func(want string) {
				o.Helper()
				var got []string
				for _, s := range o.view().Settings() {
					got = append(got, fmt.Sprint(s.Key, " ", s.Value, " ", s.Weight))
				}
				if got := strings.Join(got, ", "); got != want {
					o.Errorf("level %d: got %s\nwant %s", level, got, want)
				}
				if len(o.view().Revisions) > 0 && (o.view().Revision.Kind != "") != (level >= state.EntryLevel) {
					o.Errorf("level %d: the revision has the kind %q", level, o.view().Revision.Kind)
				}
			}
			o.apply(text(`"203.0.113.9"`, "", 1))
			_, err := o.api.SetList(o.Context(), "office", document.ListRequest{Add: []string{"198.51.100.7", "198.51.100.8"}, Remove: []string{"203.0.113.9"}})
			o.must(err)
			_, err = o.api.SetMap(o.Context(), "hosts", document.MapRequest{Set: map[string]string{"x.test": "shop.test", "y.test": "shop.test"}})
			o.must(err)
			_, err = o.api.SetServer(o.Context(), "shop.test", "b", document.ServerRequest{State: new("drain"), Weight: new(5)})
			o.must(err)
			o.apply(text(`"198.51.100.7"`, `"x.test" = "shop.test"`, 2))
			// The wider network would admit 203.0.113.9 again.
			want("198.51.100.8/32 in 0, 203.0.113.9/32 out 0, y.test shop.test 0, b drain -1")
			o.rollBackTo(1)
			want("198.51.100.7/32 in 0, 198.51.100.8/32 in 0, 203.0.113.9/32 out 0, x.test shop.test 0, y.test shop.test 0, b drain 5")
		})
	}
}

func TestARollbackAdmitsNoNetworkThatWasRemovedSince(t *testing.T) {
	const without = otherSite + `list "office" { cidrs = ["192.0.2.1"] }`
	const with = otherSite + `list "office" { cidrs = ["192.0.2.1", "192.0.2.2"] }`
	for _, later := range []string{"", pool("a1") + without} {
		withOperator(t, state.Level, func(o operator) {
			o.apply(without)
			_, err := o.api.SetList(o.Context(), "office", document.ListRequest{Add: []string{"192.0.2.2"}})
			o.must(err)
			o.apply(with)
			_, err = o.api.SetList(o.Context(), "office", document.ListRequest{Remove: []string{"192.0.2.2"}})
			o.must(err)
			if later != "" {
				o.apply(later)
			}
			o.rollBackTo(1)
			if got := o.view().Lists["office"]; len(got) != 1 || got[0].In {
				o.Errorf("got %+v, want the removal", got)
			}
		})
	}
}

func TestARevisionThatEndsAnEntryKeepsWhatIsSetMeanwhile(t *testing.T) {
	withOperator(t, state.Level, func(o operator) {
		o.apply(pool("a1") + otherSite)
		o.edit("+b2")
		options := o.cluster.Nodes["lb1"].Options()
		late := state.EditServer{Backend: "wiki.test", Server: "late", Address: "192.0.2.98:80"}
		options.Proposer = &kit.Racing{Proposer: options.Proposer, First: func() { o.cluster.Must(o.T, late) }}
		req := document.ApplyRequest{Text: pool("a5") + otherSite, BasedOn: new(uint64(1))}
		if code, got := kit.Call(api.New(options), "PUT /v1/config?force=true", kit.JSONOf(req)); code != 200 {
			o.Fatal(got)
		}
		o.wantServers("a5")
		if o.view().Config.Backend("wiki.test").Server("late") == nil {
			o.Error("the server of the other backend is lost")
		}
	})
}

func TestABackupHasTheServersOfCommands(t *testing.T) {
	withOperator(t, state.Level, func(o operator) {
		o.apply(pool("a1 b2"))
		plain, err := o.api.Backup(o.Context())
		o.must(err)
		o.edit("+d4 +c3 -b")
		_, err = o.api.SetServer(o.Context(), "shop.test", "c", document.ServerRequest{State: new("drain")})
		o.must(err)
		edited, err := o.api.Backup(o.Context())
		o.must(err)
		if plain.Format != 1 || edited.Format != 2 {
			o.Errorf("got the formats %d and %d; only the second must be refused by older versions", plain.Format, edited.Format)
		}
		restore := func(b *document.Backup) {
			_, err := o.api.Restore(o.Context(), document.RestoreRequest{Backup: *b, BasedOn: &o.view().Revision.Number})
			o.must(err)
		}
		restore(plain)
		o.wantServers("a1 b2")
		restore(edited)
		o.wantServers("a1 d4 c3")
		list, err := o.api.Servers(o.Context())
		o.must(err)
		if c := list.Servers[2]; c.Admin != "drain" || c.AddedBy == "" || !c.AddedAt.Before(edited.At) || len(list.Removed) != 1 {
			o.Errorf("got %+v, and the removed %v", c, list.Removed)
		}
	})
}

// heldLevel is a cluster with an older member.
type heldLevel struct{}

func (heldLevel) Obstacle(int) string { return "upgrade lb2" }

func (heldLevel) Raise(context.Context, int) error { panic("the level is raised despite an obstacle") }

func TestOnlyServerEntriesNeedTheNewLevel(t *testing.T) {
	withOperator(t, state.EntryLevel-1, func(o operator) {
		options := o.cluster.Nodes["lb1"].Options()
		options.Levels = heldLevel{}
		server := api.New(options)
		apply := func(file, text string, basedOn uint64) string {
			return kit.JSONOf(document.ApplyRequest{File: file, Text: text, BasedOn: &basedOn})
		}
		entries := document.Backup{Format: 2, Text: pool("a1 b2"), ServerEntries: []document.BackupServerEntry{{Backend: "shop.test", Server: "b"}}}
		for _, step := range []struct {
			route, body string
			refused     bool
		}{
			{"PUT /v1/config", apply("edge.hcl", pool("a1 b2 c3"), 0), false},
			{"POST /v1/servers", `{"servers":["shop.test/a","shop.test/b"],"state":"drain"}`, false},
			{"PUT /v1/config", apply("edge.hcl", pool("a1 c3"), 1), false},
			{"PUT /v1/config", apply("revision 1", pool("a1 b2 c3"), 2), false},
			{"PUT /v1/servers/shop.test/d", `{"address":"192.0.2.4:80"}`, true},
			{"DELETE /v1/servers/shop.test/a", "", true},
			{"POST /v1/restore", kit.JSONOf(document.RestoreRequest{Backup: entries, BasedOn: new(uint64(3))}), true},
		} {
			if code, got := kit.Call(server, step.route, step.body); (code != 200) != step.refused || step.refused && !strings.Contains(got, "upgrade lb2") {
				o.Errorf("%s: %d %s", step.route, code, got)
			}
		}
	})
}

func TestDrainingManyServersIsOneEntryOfTheHistory(t *testing.T) {
	withOperator(t, state.Level, func(o operator) {
		o.apply(pool("a1 b2 c3 d4 e5"))
		before := len(o.view().History)
		for range 2 {
			_, err := o.api.SetServers(o.Context(), document.ServersRequest{Servers: strings.Fields("shop.test/a shop.test/b shop.test/c shop.test/d"), State: new("drain")})
			o.must(err)
		}
		const want = "servers shop.test/a, shop.test/b, shop.test/c and 1 more: drain"
		if got := o.view().History[before:]; len(got) != 1 || got[0].What != want || len(o.view().Servers) != 4 {
			o.Errorf("got %+v, want only %q", got, want)
		}
	})
}

func TestAnAddedServerWaitsForAllNodes(t *testing.T) {
	withOperator(t, state.Level, func(o operator) {
		o.apply(pool("a1"))
		o.cluster.Nodes["lb2"].Set(func(w *apitest.World) { w.Slow = 3 * time.Second })
		done, err := o.api.AddServer(o.Context(), "shop.test", "b", document.NewServer{Address: "192.0.2.2:80"})
		o.must(err)
		if last := done.Nodes[len(done.Nodes)-1]; last.Node != "lb2" || !last.OK || last.TookMs < 3000 {
			o.Errorf("got %+v, want lb2 after its three seconds", done.Nodes)
		}
		o.cluster.Nodes["lb2"].Set(func(w *apitest.World) { w.Refuse = "no memory" })
		done, err = o.api.RemoveServer(o.Context(), "shop.test", "b")
		o.must(err)
		if last := done.Nodes[len(done.Nodes)-1]; last.OK || last.Error != "no memory" {
			o.Errorf("got %+v, want the refusal of lb2", done.Nodes)
		}
	})
}
