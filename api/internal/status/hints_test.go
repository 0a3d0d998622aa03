package status

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/state"
)

func pairFromFiles() *summary {
	s := &summary{}
	s.AsOf = document.AsOf{Node: "lb1", Quorum: true}
	for _, name := range []string{"lb1", "lb2"} {
		files := []document.FileReport{
			{Object: "configuration", Path: "/edge.hcl", Sum: name, Differs: name == "lb2"},
			{Object: "certificate shop", Path: "/shop.pem", Differs: name == "lb1"},
		}
		s.Nodes = append(s.Nodes, document.NodeStatus{Name: name, Report: &document.NodeReport{MembersListed: true, Files: files}})
	}
	return s
}

func TestAClusterFromFilesGetsHintsAboutFiles(t *testing.T) {
	s := pairFromFiles()
	for want, got := range map[string]string{
		"renew /shop.pem on lb2 for shop.test": s.renewHint("shop", []string{"shop.test"}),
		`certificate "blog"`:                   s.renewHint("blog", []string{"shop.test"}),
		"/edge.hcl on lb1":                     s.firstConfigurationHint(),
		"skein reload":                         s.applyCommand(),
		"to members":                           s.addHostHint(),
		"from members":                         s.absentNodeHint(&s.Nodes[1]),
		"start it again":                       s.absentNodeHint(&document.NodeStatus{Stopped: true}),
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
}

func TestNoHintOverwritesTheLastGoodFile(t *testing.T) {
	for kind, want := range map[*fact.Kind]string{fact.ServerDown: "copy", fact.BackendDown: "keep"} {
		s := pairFromFiles()
		s.Alarms = []document.Alarm{{Code: fact.FileDiffers.Code, Subject: "configuration", Node: "lb2", Hint: "copy"}}
		s.because(kind, "", "")
		s.protectLoadedFiles()
		if got := s.Alarms[0].Hint; !strings.HasPrefix(got, want) {
			t.Errorf("with %s the hint is %q, want %s", kind.Code, got, want)
		}
	}
}

func TestANodeThatHasAnnouncedItsStopIsStopped(t *testing.T) {
	for want, alive := range map[string]bool{"stopped": false, "unreachable": true} {
		report := &document.NodeReport{Peers: []document.PeerReport{{Name: "lb2", Stopped: true}}}
		f := Input{
			View:    &state.View{Nodes: []state.Node{{Name: "lb1"}, {Name: "lb2"}}},
			Members: []Member{{Name: "lb2", Alive: alive}}, Answers: map[string]Answer{"lb1": {Report: report}},
		}
		if got := nodesOf(f, "lb1")[1].State(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
