package incident

import (
	"fmt"
	"testing"
	"time"

	"github.com/skeinlb/skein/admin/replay"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/sample"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/outcome/monitor"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// The sample is that of one of so many loops. It has room for the half hour that a watch reads.
const loops = 4

// node has what a real one has for messages and for `apply --watch`. The day stands in for its engine.
type node struct {
	t        *testing.T
	monitor  *monitor.Monitor
	reporter Reporter

	ring     *sample.Ring
	snapshot *sample.Snapshot
	heads    map[string]*h1.Request // by path

	revision int
	change   *replay.Change // It is nil unless a revision is watched.
}

func newNode(t *testing.T, collect func() []outcome.Cell) *node {
	n := &node{
		t: t, monitor: monitor.New(monitor.Options{Collect: collect}), reporter: Reporter{Node: "lb1"},
		ring: sample.NewRing(loops), snapshot: sample.NewSnapshot(loops), heads: map[string]*h1.Request{},
	}
	n.monitor.Changed(nil)
	return n
}

// Each revision differs in its frontend and in its backend, so a watch judges all traffic.
func (n *node) configuration(revision int) replay.Revision {
	text := fmt.Sprintf(`
frontend "web" {
  bind = "0.0.0.0"
  http = 80
  max_connections = %[1]d
  route "all" {
    host    = "shop"
    backend = "app"
  }
}
backend "app" {
  max_requests = %[1]d
  server "s1" { address = "192.0.2.1:80" }
  server "s2" { address = "192.0.2.2:80" }
}`, 1000+revision)
	c, found := config.Parse("day.hcl", []byte(text))
	if c == nil {
		n.t.Fatal(found)
	}
	return replay.Revision{Config: c}
}

// apply puts the next revision in force, and begins its watch.
func (n *node) apply() {
	n.revision++
	change, err := replay.NewChange(n.configuration(n.revision-1), n.configuration(n.revision), nil)
	if err != nil {
		n.t.Fatal(err)
	}
	n.change = change
	n.ring.Restart()
	n.monitor.Changed(nil)
}

// watch returns the verdict by which the leader undoes or confirms the watched revision.
func (n *node) watch() (w document.Watch) {
	n.ring.CopyTo(n.snapshot)
	w.Merge(n.change.Watch([]*sample.Snapshot{n.snapshot}, n.monitor.Change(), time.Now(), replay.CountRefusals))
	return w
}

// begin offers a request to the sample.
func (n *node) begin(r *request) {
	head := n.heads[r.Path]
	if head == nil {
		head = new(h1.Request)
		head.Parse([]byte("GET "+r.Path+" HTTP/1.1\r\nHost: shop\r\n\r\n"), h1.Limits{})
		n.heads[r.Path] = head
	}
	now := time.Now().UnixNano()
	if group, due := n.ring.Due(now, "web", "all", head); due {
		record := sample.Record{At: now, Frontend: "web", Port: 80, Peer: r.Client, Client: uint32(outcome.HashClient(r.Client))}
		r.sampled = n.ring.Add(record, group, now, "", head, nil)
	}
}

// statuses has those of the causes that the day uses. A client that leaves gets none.
var statuses = map[outcome.Cause]int{
	outcome.None: 200, outcome.Status4xx: 400, outcome.NotFound: 404, outcome.Status5xx: 500, "server_closed": 502,
}

func (n *node) finish(r *request) { n.ring.Finish(r.sampled, statuses[r.cause], r.Took, false) }
