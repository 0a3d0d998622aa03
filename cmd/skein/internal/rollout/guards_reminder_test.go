package rollout

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fact"
)

func TestGuardsThatAnotherNodeKeepsForARollbackNeedNoRestart(t *testing.T) {
	listener := make(pipeListener)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		report := &document.NodeReport{Version: "0.12.0"}
		report.Guard.Running, report.Guard.Version, report.Guard.Upgradable = true, "0.11.0", true
		s := document.Status{Nodes: []document.NodeStatus{{Name: "lb1", Role: "balancer", Report: report}, {Name: "lb2", Role: "balancer", Report: report}}}
		if _, selects := document.SelectionIn(r.URL.Query()); !selects {
			s.Alarms = []document.Alarm{{Code: fact.RollbackKept.Code, Node: "lb1"}}
		}
		_ = json.NewEncoder(w).Encode(s)
	})}
	go func() { _ = server.Serve(listener) }()
	defer server.Close()
	var operator noteTaker
	(&Cluster{Operator: &operator, Agent: client.NewDial("lb2", listener.dial), Socket: t.TempDir() + "/socket"}).RemindOfGuards(t.Context(), false)
	if got := strings.Join(operator.notes, "\n"); !strings.Contains(got, "--finish") {
		t.Errorf("got %q, want a note that the guards wait for --finish", got)
	}
}
