package api

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http/httptest"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/peers"
	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// lonely is a member without others.
type lonely struct{ peers.Network }

func (lonely) Members() []status.Member {
	return []status.Member{{Name: "lb1", Voter: true, Alive: true}}
}

// Describing is a server of a cluster that has one of everything.
func describing(t *testing.T) *Server {
	t.Helper()
	const text = "acme { contact = \"ops@example.com\" }\nvip \"public\" { address = \"192.0.2.10/24\" }\nlist \"office\" {}\nmap \"sites\" {}\nfrontend \"shop\" {\n  vip = \"public\"\n  http = 80\n  allow = \"office\"\n  backend = \"shop\"\n  route \"api\" { split = { shop = 9, next = 1 } }\n}\nbackend \"next\" { servers = \"198.51.100.22:80\" }\nbackend \"shop\" {\n  server \"s1\" { address = \"198.51.100.21:80\" }\n}\n" +
		"site \"http://www.example.com:8080\" { backend = \"shop\" }\n"
	conf, found := config.Parse("edge.hcl", []byte(text))
	if conf == nil {
		t.Fatal(found)
	}
	v := &state.View{
		Cluster: state.Cluster{ID: "c1"}, Config: conf, Scope: state.ScopeOf(conf), Revision: state.ConfigRevision{Number: 1, Text: conf.Text},
		Nodes: []state.Node{{Name: "lb1", Role: state.Balancer}}, Placements: map[string]state.Placement{"public": {VIP: "public", Node: "lb1"}},
		Certificates: []state.Certificate{{Name: "www"}}, Accounts: []state.Account{{Directory: conf.ACME.Directory}}, History: []state.Past{{What: "node lb1 joined"}},
		ManagedCertificates: []state.Managed{{Name: config.LocalRoot, Directory: config.LocalAuthority}},
		Users:               []state.User{{Name: "ann", Role: state.Viewer, Tokens: []state.UserToken{{ID: "t1"}}}},
	}
	var views watch.Value[*state.View]
	views.Set(v)
	var running watch.Value[document.Running]
	running.Set(document.Running{Revision: 1, Tried: 1})
	return New(Options{
		Self: "lb1", Views: &views, Running: &running, Report: func() document.NodeReport { return document.NodeReport{Name: "lb1", Version: "v1", At: time.Now()} },
		Explain: func(string) []string { return nil }, Peers: lonely{}, Record: oneIncident{},
	})
}

type oneIncident struct{}

func (oneIncident) Query(context.Context, outcome.Query) (outcome.Answer, error) {
	return outcome.Answer{}, nil
}

func (oneIncident) Incidents(context.Context) ([]outcome.Incident, error) {
	return make([]outcome.Incident, 1), nil
}

// Whatever the API has is in its description, and what can be asked for is answered with a document of the type that the description names.
func TestTheDescriptionIsOfTheWholeAPI(t *testing.T) {
	s := describing(t)
	ask := func(path string) *bytes.Buffer {
		t.Helper()
		w := httptest.NewRecorder()
		s.Handler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "GET", path, nil))
		if w.Code != 200 {
			t.Fatalf("GET %s: %d %s", path, w.Code, w.Body)
		}
		return w.Body
	}
	text := ask("/v1/openapi.json").String()
	var d struct {
		Paths      map[string]map[string]struct{ OperationID, Summary string }
		Components struct{ Schemas map[string]any }
	}
	if err := json.Unmarshal([]byte(text), &d); err != nil {
		t.Fatal(err)
	}
	values := strings.NewReplacer("{vip}", "public", "{revision}", "1", "{certificate}", "www", "{map}", "sites", "{split}", "shop%2Fapi", "{node}", "lb1", "{incident}", "last", "{site}", "www.example.com")
	ids := map[string]bool{}
	for _, r := range append(s.routes(), s.sessionRoutes()...) {
		method, path, _ := strings.Cut(r.pattern, " ")
		op := d.Paths[path][strings.ToLower(method)]
		if op.OperationID == "" || op.Summary == "" || ids[op.OperationID] {
			t.Errorf("%s is described as %+v", r.pattern, op)
		}
		ids[op.OperationID] = true
		if method != "GET" || path == "/v1/session" || path == "/v1/backup" || strings.HasSuffix(path, "/tail") {
			continue
		}
		got := json.NewDecoder(ask(values.Replace(path)))
		got.DisallowUnknownFields()
		if err := got.Decode(reflect.New(reflect.TypeOf(r.gives)).Interface()); err != nil {
			t.Errorf("%s answers no %T: %v", r.pattern, r.gives, err)
		}
	}
	for _, ref := range regexp.MustCompile(`#/components/schemas/([\w.]+)`).FindAllStringSubmatch(text, -1) {
		if d.Components.Schemas[ref[1]] == nil {
			t.Errorf("there is no schema %s", ref[1])
		}
	}
}
