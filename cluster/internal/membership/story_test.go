package membership

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// story has the states of two nodes that have parted. Its steps are real commands.
type story struct {
	views [2]*state.View
	now   time.Time
	skew  time.Duration // of the second node's clock
}

func newStory(size int) story {
	s := story{views: [2]*state.View{viewOf(size)}, now: time.Unix(1e9, 0)}
	s.tell("a:v1 a:add a:token a:invite a:order")
	s.views[1] = s.views[0]
	return s
}

func (s *story) clock(node int) time.Time { return s.now.Add(time.Duration(node) * s.skew) }

func (s *story) apply(node int, by string, cmd state.Command) {
	if put, is := cmd.(state.PutUser); is {
		put.Key = []byte("key")
		cmd = put
	}
	if next, err := s.views[node].Preview(state.Annotated{Command: cmd, Annotation: state.Annotation{By: by, At: s.clock(node)}}); err == nil {
		s.views[node] = next
	}
}

func (s *story) takeOver(node int, origin Origin, by string, above uint64) {
	v := *s.views[node]
	cmd := state.TakeOver{Node: names[node], After: v.Index}
	v.Index = NextLineage(max(v.Index, above), &v, cmd.Node, origin) - 1
	s.views[node] = &v
	s.apply(node, by, cmd)
}

// tell plays steps such as "a:v2 b:ban", one each minute.
func (s *story) tell(steps string) {
	for _, step := range strings.Fields(steps) {
		s.do(int(step[0]-'a'), step[2:])
	}
}

func (s *story) do(node int, action string) {
	s.now = s.now.Add(time.Minute)
	v, at, self := s.views[node], s.clock(node), NodeAuthor(names[node])
	run := func(cmd state.Command) { s.apply(node, "ann", cmd) }
	switch action {
	case "auto":
		s.takeOver(node, Automatic, self, 0)
	case "typed":
		s.takeOver(node, Typed, "ann", 0)
	case "typed070":
		s.takeOver(node, unrecorded, "ann", 0)
	case "damage":
		s.takeOver(node, FromSnapshot, self, 0)
	case "undo":
		run(state.SetConfig{BasedOn: v.Revision.Number, Text: []byte("undone"), Author: self, At: at})
	case "edits":
		for i := range 60 {
			s.do(node, fmt.Sprint("v", names[node], i))
		}
	case "ban": // It has expired by the reunion, so it stands for any change that is not adopted.
		address := netip.PrefixFrom(v.Nodes[node].Advertise.Addr(), 32)
		run(state.SetList{List: config.Bans, Add: []netip.Prefix{address}, At: at, Until: at.Add(time.Second)})
	case "flood":
		for range 505 {
			s.do(node, "ban")
		}
	case "secret1", "secret2", "secret3":
		run(state.PutSecret{Name: "db", Value: []byte(action), At: at})
	case "unsecret":
		run(state.RemoveSecret{Name: "db", At: at})
	case "add":
		run(state.PutUser{Name: "eve", New: true, Role: state.Operator, Hash: at.String(), At: at})
	case "hire":
		run(state.PutUser{Name: "new", New: true, Role: state.Viewer, Hash: "hash", At: at})
	case "remove":
		run(state.RemoveUser{Name: "eve"})
	case "password":
		run(state.PutUser{Name: "eve", Hash: "of " + names[node], At: at})
	case "reset": // One command demotes the user, and replaces the password.
		run(state.PutUser{Name: "eve", Role: state.Viewer, Hash: "of " + names[node], At: at})
	case "viewer", "admin":
		run(state.PutUser{Name: "eve", Role: state.UserRole(action), At: at})
	case "token", "token2":
		run(state.PutUserToken{User: "eve", Token: state.UserToken{ID: action, SecretHash: []byte{1}, At: at, Ends: at.AddDate(1, 0, 0)}})
	case "revoke":
		run(state.RemoveUserToken{User: "eve", ID: "token"})
	case "invite":
		run(state.PutToken{ID: "join", SecretHash: []byte{1}, Role: state.Balancer, TTL: time.Hour, Uses: 1})
	case "uninvite":
		run(state.RevokeToken{ID: "join"})
	case "order":
		account, _ := v.Account("ca")
		run(state.PutAccount{Account: state.Account{Directory: "ca", URL: "url", Key: []byte(names[node])}, Expect: account.Index})
		old, _ := v.Managed("acme:shop.example.com", "ca")
		run(state.PutManaged{Managed: state.Managed{Name: "acme:shop.example.com", Directory: "ca", Chain: []byte(names[node]), Issued: s.now}, Expect: old.Index})
	case "unorder":
		run(state.RemoveManaged{Name: "acme:shop.example.com", By: "ann"})
	case "expel":
		run(state.RemoveNode{Name: "c", Gossip: make([]byte, 32), Heartbeat: make([]byte, 32)})
	default:
		run(state.SetConfig{BasedOn: v.Revision.Number, Text: []byte(action), Author: "ann", At: at})
	}
}

func (s *story) sides() (both [2]*Side) {
	for node, v := range s.views {
		secret, _ := v.Secret("db")
		both[node] = &Side{names[node], LogSummary{
			Lineage: Lineage(LineageStart(v)), Mark: LogMark{Index: v.Index}, PeerMark: MarkConflicts, Now: s.clock(node),
			Voters: names[node : node+1], Leader: names[node], Members: len(v.Nodes), CanTakeOver: true,
		}, Summarize(v, map[string]string{"db": string(secret.Value)})}
	}
	return both
}

// reunite carries the verdicts out. One takeover must settle them.
func (s *story) reunite() (winner int, lost []state.Past, err error) {
	s.now = s.now.Add(time.Minute)
	sides := s.sides()
	if Wins(sides[1], sides[0]) {
		winner = 1
	}
	w, l := sides[winner], sides[1-winner]
	if ids := NewerCertificates(w, l); Compare(w, l) == VerdictTakeOver || len(ids)+len(ReplacedSecrets(w, l))+len(changedEntries(w, l)) > 0 {
		parcel := Parcel{Certificates(s.views[1-winner], ids), Secrets(s.views[1-winner], ReplacedSecrets(w, l))}
		commands := Adoption{w, l, parcel}.Commands(s.views[winner])
		s.takeOver(winner, Automatic, NodeAuthor(w.Name), l.Mark.Index)
		for _, cmd := range commands {
			s.apply(winner, NodeAuthor(w.Name), cmd)
		}
		w = s.sides()[winner]
	}
	if got, other := Compare(w, l), Compare(l, w); got != VerdictKeep || other != VerdictFollow {
		return 0, nil, fmt.Errorf("the verdicts end as %q and %q", got, other)
	}
	return winner, Lost(l, w), nil
}

// access describes the users, tokens and ordered certificates of a state.
func access(v *state.View) (text string) {
	for _, u := range v.Users {
		text += fmt.Sprintf("[%s %s] [password %s] [%d tokens] ", u.Name, u.Role, u.Hash, len(u.Tokens))
	}
	for _, m := range v.ManagedCertificates {
		text += fmt.Sprintf("[certificate of %s, account of %s] ", m.Chain, v.Accounts[0].Key)
	}
	return text + fmt.Sprintf("[%d users] [%d invitations] [%d certificates]", len(v.Users), len(v.Tokens), len(v.ManagedCertificates))
}

func TestWhoseHistoryContinues(t *testing.T) {
	for _, c := range []struct {
		steps, winner string
		lost          int
		has           string
	}{
		{"a:v2 a:v3 b:auto b:v2", "a", 0, ""},
		{"a:v2 a:v1 b:auto b:v2", "a", 0, ""},
		{"a:v2 a:undo b:auto b:v2", "a", 0, ""},
		{"b:ban a:undo", "b", 0, ""},
		{"a:v2 b:auto b:v3 a:undo", "b", 2, ""},
		{"a:v2 a:v3 a:ban b:auto b:v3", "a", 0, ""},
		{"b:auto b:v2 a:v3 b:ban", "a", 2, ""},
		{"a:v3 b:auto b:v2 a:ban", "b", 2, ""},
		{"b:auto b:ban a:ban", "a", 1, ""},
		{"a:ban b:auto b:ban", "b", 1, ""},
		{"a:secret1 a:ban b:auto b:secret1", "a", 0, ""},
		{"a:secret1 b:auto b:secret2", "b", 1, ""},
		{"a:remove b:auto b:remove", "b", 0, ""},
		{"a:remove a:ban b:auto b:remove", "a", 1, ""},
		{"a:v2 a:flood b:auto b:ban", "a", 1, ""},
		{"a:v2 a:flood b:auto b:v3", "b", 501, ""},
		{"a:edits b:auto b:ban", "a", 1, ""},
		{"b:auto b:v2 a:edits", "a", 1, ""},
		{"a:edits b:v2", "b", 51, ""},
		{"a:ban b:typed", "a", 0, ""},
		{"b:typed b:flood a:auto a:v2", "b", 1, ""},
		{"b:typed070 b:ban a:v2", "b", 1, ""},
		{"b:damage", "a", 0, ""},
		{"b:damage b:ban", "b", 0, ""},
		{"a:v2 a:v3 a:v4 b:damage b:v3", "a", 0, ""},
		{"a:v2 a:v3 a:v4 b:auto b:v3", "b", 3, ""},

		{"a:remove b:auto b:v2", "b", 0, "[0 users]"},
		{"a:remove a:flood b:auto b:admin b:v2", "b", 500, "[0 users]"},
		{"a:remove a:add b:auto b:v2", "b", 2, "[0 tokens]"},
		{"a:remove b:auto b:remove b:add b:v2", "b", 0, "[1 users]"},
		{"a:flood b:auto b:hire b:token2 b:v2", "b", 500, "[2 users]"},
		{"a:flood b:auto b:token2 b:v2", "b", 500, "[2 tokens]"},
		{"a:ban b:auto b:hire b:flood", "b", 1, "[2 users]"},
		{"a:revoke b:auto b:v2", "b", 0, "[0 tokens]"},
		{"a:uninvite b:auto b:v2", "b", 0, "[0 invitations]"},
		{"a:ban b:auto b:v2", "b", 1, "[1 invitations]"},
		{"a:viewer a:password b:auto b:v2", "b", 0, "[eve viewer] [password of a]"},
		{"a:admin b:auto b:v2", "b", 1, "[eve operator]"},
		{"a:password b:auto b:admin b:v2", "b", 0, "[eve admin] [password of a]"},
		{"a:password b:auto b:password b:v2", "b", 1, "[password of b]"},
		{"b:auto b:password b:v2 a:password", "b", 0, "[password of a]"},
		{"a:flood b:auto b:admin b:v2", "b", 500, "[eve admin]"},
		{"b:auto b:order a:v2", "a", 0, "[certificate of b, account of b]"},
		{"b:auto a:order b:order a:v2", "a", 0, "[certificate of b, account of a]"},
		{"b:auto b:order a:order a:v2", "a", 0, "[certificate of a, account of a]"},
		{"b:auto a:unorder", "a", 0, "[0 certificates]"},
	} {
		for _, skew := range []time.Duration{0, 72 * time.Hour, -72 * time.Hour} {
			if skew < 0 && c.steps == "a:edits b:v2" {
				continue // A reverted disk leaves only times to go by.
			}
			s := newStory(2)
			s.skew = skew
			s.tell(c.steps)
			winner, lost, err := s.reunite()
			if got := access(s.views[winner]); err != nil || names[winner] != c.winner || len(lost) != c.lost || !strings.Contains(got, c.has) {
				t.Errorf("%+v, skew %v: %s wins, %d are lost, %s, %v", c, skew, names[winner], len(lost), got, err)
			}
		}
	}
}

func TestLocalCertificatesAreAdoptedOnlyWithTheirRoot(t *testing.T) {
	root := certificateID(config.LocalRoot, config.LocalAuthority)
	for _, hasRoot := range []bool{false, true} {
		s := newStory(2)
		s.tell("b:order")
		sides := s.sides()
		sides[1].Inventory.Ordered[root] = OrderedCertificate{Index: 99, Issued: s.now, Local: true}
		if hasRoot {
			sides[0].Inventory.Ordered[root] = OrderedCertificate{Local: true}
		}
		if got := NewerCertificates(sides[0], sides[1]); got[root] == hasRoot || !got[certificateID("acme:shop.example.com", "ca")] {
			t.Errorf("the winner has a root: %v; it adopts %v", hasRoot, got)
		}
	}
}

func TestWithAnOlderPeerTheTakeoverWinsAndADifferentTextIsSaved(t *testing.T) {
	for steps, want := range map[string]int{"b:auto b:v2 a:v2": 0, "b:auto b:v2 a:v3": 1} {
		s := newStory(2)
		s.tell(steps)
		a, b := s.sides()[0], asOf070(s.sides()[1])
		if got := Compare(a, b); got != VerdictFollow || len(Lost(a, b)) != want {
			t.Errorf("%s: the verdict is %q, and %v is lost", steps, got, Lost(a, b))
		}
	}
}
