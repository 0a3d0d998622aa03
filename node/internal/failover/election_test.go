package failover

import (
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// Two candidates at once split the votes, so those who can stand for election take turns, by name.
func TestFollowersTakeTurnsByName(t *testing.T) {
	alive := vip.PeerState{Voter: true, Alive: true, AgentAlive: true}
	dead := vip.PeerState{Voter: true, Age: time.Second, ConfirmedDead: true}
	peers := map[string]vip.PeerState{"a": dead, "b": alive, "d": alive, "e": {Alive: true, AgentAlive: true}}
	for self, want := range map[string]int{"c": 1, "e2": 2} {
		n := New(Options{Node: &config.Node{Name: self}, Cluster: &cluster.Cluster{}})
		if got := n.rank("a", "", vip.State{Peers: peers}); got != want {
			t.Errorf("rank of %s after a's death = %d, want %d: b and d vote and live, e does not vote", self, got, want)
		}
	}
}

// The first candidate's attempt makes everybody forget who led, and may fail. The second one must still have its turn, and the first
// one not at the same time.
func TestACampaignGoesOnUntilThereIsALeader(t *testing.T) {
	now := time.Unix(100, 0)
	gone := func(name string) bool { return name == "a" }
	c := campaign{}.next(now, cluster.Leadership{Leader: "a", Term: 3}, gone)
	if at, ok := c.due(1, 0); !ok || at != now.Add(electionStep) {
		t.Errorf("the second of two stands at %v, %v; want one step later", at, ok)
	}
	c = c.next(now.Add(10*time.Millisecond), cluster.Leadership{}, gone)
	if at, ok := c.due(1, 0); !ok || at != now.Add(electionStep) {
		t.Errorf("once nobody is known to lead, the second stands at %v, %v; want as before", at, ok)
	}
	if _, ok := c.next(now.Add(time.Second), cluster.Leadership{Leader: "b", Term: 4}, gone).due(0, 0); ok {
		t.Error("there is a leader, and still an attempt is due")
	}
	c.stood = true
	if _, ok := c.due(0, 0); ok {
		t.Error("attempts without end")
	}
}

// Another node's guard may have told its agent sooner, and that one's request for our vote makes raft forget who led before our own guard
// knows that he is gone.
func TestACampaignBeginsAlthoughRaftHasForgottenWhoLed(t *testing.T) {
	now := time.Unix(100, 0)
	alive, dead := func(string) bool { return false }, func(name string) bool { return name == "a" }
	c := campaign{}.next(now, cluster.Leadership{Leader: "a", Term: 3}, alive)
	c = c.next(now, cluster.Leadership{}, alive)
	if _, ok := c.due(0, 0); ok {
		t.Error("an attempt is due although nobody is gone")
	}
	c = c.next(now, cluster.Leadership{}, dead)
	if at, ok := c.due(1, 0); !ok || at != now.Add(electionStep) {
		t.Errorf("an attempt at %v, %v; want in its turn", at, ok)
	}
}

// A witness that leads has to give every address away, so it stands last.
func TestAWitnessStandsLast(t *testing.T) {
	alive := vip.PeerState{Voter: true, Alive: true, AgentAlive: true}
	witness := alive
	witness.Witness = true
	for _, c := range []struct {
		self  string
		role  config.Role
		peers map[string]vip.PeerState
		want  int
	}{
		{"a", config.Witness, map[string]vip.PeerState{"b": alive, "c": alive}, 2},
		{"b", config.Balancer, map[string]vip.PeerState{"a": witness, "c": alive}, 0},
		{"c", config.Balancer, map[string]vip.PeerState{"a": witness, "b": alive}, 1},
	} {
		n := New(Options{Node: &config.Node{Name: c.self, Role: c.role}, Cluster: &cluster.Cluster{}})
		if got := n.rank("x", "", vip.State{Peers: c.peers}); got != c.want {
			t.Errorf("rank of %s = %d, want %d", c.self, got, c.want)
		}
	}
}

// A drained leader hands leadership only to a voter whose guard is heard at this moment: to lb2 before lb3. Found by chaos: lb1 was drained
// while lb2 was frozen, and gossip still took lb2 for alive; nothing was committed for as long as lb2 was frozen.
func TestLeadershipGoesToWhomTheGuardHears(t *testing.T) {
	for _, c := range []struct{ lb2, lb3, want string }{
		{"heard", "heard", "lb2"},
		{"silent", "heard", "lb3"},
		{"heard dead", "heard", "lb3"},
		{"heard agentless", "heard", "lb3"},
		{"heard drained", "heard", "lb3"},
		{"heard nonvoter", "heard", "lb3"},
		{"heard left", "heard", "lb3"},
		{"silent", "silent", ""},
		{"unknown", "unknown", ""},
	} {
		members := []cluster.Member{{Name: "lb1", Voter: true, Alive: true}}
		view := &state.View{Drained: map[string]state.Drained{"lb1": {}}}
		seen := vip.State{Peers: map[string]vip.PeerState{}}
		for _, n := range []struct{ name, is string }{{"lb2", c.lb2}, {"lb3", c.lb3}} {
			is := func(word string) bool { return strings.Contains(n.is, word) }
			members = append(members, cluster.Member{Name: n.name, Voter: !is("nonvoter"), Alive: !is("left")})
			if is("drained") {
				view.Drained[n.name] = state.Drained{}
			}
			if !is("unknown") {
				seen.Peers[n.name] = vip.PeerState{Alive: is("heard"), AgentAlive: !is("agentless"), ConfirmedDead: is("dead")}
			}
		}
		if got := successor("lb1", members, view, seen); got != c.want {
			t.Errorf("lb2 %s, lb3 %s: leadership goes to %q, want %q", c.lb2, c.lb3, got, c.want)
		}
	}
}
