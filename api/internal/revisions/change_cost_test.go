package revisions_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/kit"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// planAndApply sends a first configuration as `skein apply` does, and returns the last response.
func planAndApply(t *testing.T, s *api.Server) string {
	t.Helper()
	body, err := json.Marshal(document.ApplyRequest{File: "edge.hcl", Text: kit.SmallSite, BasedOn: new(uint64)})
	if err != nil {
		t.Fatal(err)
	}
	plan, err := json.Marshal(document.PlanRequest{File: "edge.hcl", Text: kit.SmallSite})
	if err != nil {
		t.Fatal(err)
	}
	kit.Call(s, "POST /v1/plan", string(plan))
	_, got := kit.Call(s, "PUT /v1/config", string(body))
	return got
}

func TestAnApplyIsJudgedWithoutAParseOfItsOwn(t *testing.T) {
	o := apitest.New(t, "lb1").Nodes["lb1"].Options()
	parsed := map[*config.Backend]bool{}
	o.Test = func(v *state.View) config.Diagnostics {
		parsed[v.Config.Backends[0]] = true
		return nil
	}
	if got := planAndApply(t, api.New(o)); !strings.Contains(got, "committed") {
		t.Fatal(got)
	}
	delete(parsed, o.Views.Get().Config.Backends[0])
	if len(parsed) != 1 {
		t.Errorf("the text was parsed %d times besides the state machine's parse, want once, for the plan", len(parsed))
	}
}

func TestAnApplyWhoseTestFailsNamesNoFile(t *testing.T) {
	o := apitest.New(t, "lb1").Nodes["lb1"].Options()
	o.Test = func(v *state.View) config.Diagnostics {
		return config.Diagnostics{{Severity: config.Error, Pos: v.Config.Backends[0].Pos}}
	}
	if got := planAndApply(t, api.New(o)); !strings.Contains(got, `"configuration"`) {
		t.Errorf("got %s, want a finding in \"configuration\"", got)
	}
}

// A report costs time for each server.
func TestReadingTheConfigurationMakesNoReport(t *testing.T) {
	o := apitest.New(t, "lb1").Nodes["lb1"].Options()
	o.Raft = func() document.RaftReport { return document.RaftReport{Leader: "lb9"} }
	o.Report = func() document.NodeReport {
		t.Error("a report was made")
		return document.NodeReport{}
	}
	if _, got := kit.Call(api.New(o), "GET /v1/config", ""); !strings.Contains(got, "lb9") {
		t.Errorf("got %s, want the leader lb9", got)
	}
}
