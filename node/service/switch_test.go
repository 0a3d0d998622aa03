package service

import (
	"context"
	"encoding/json"
	"io/fs"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/node/nodefile"
)

func TestASwitchKeepsOtherVariables(t *testing.T) {
	got := withUser([]byte("SKEIN_USER=skein\nGOGC=50\nSKEIN_USER_FALLBACK=root"), "root")
	if want := "SKEIN_USER=root\nGOGC=50\n"; string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestASwitchIsRefusedBeforeItChangesAnything(t *testing.T) {
	for want, prepare := range map[string]func(*fakeHost){
		"only root":            func(h *fakeHost) { h.system.isRoot = false },
		"has no skein.service": func(h *fakeHost) { h.properties = "" },
		"has User=www":         func(h *fakeHost) { h.properties += "\nUser=www" },
		"has an error":         func(h *fakeHost) { h.write(h.File, "{") },
		"permission denied":    func(h *fakeHost) { h.pathError = fs.ErrPermission },
	} {
		h := newFakeHost(t)
		prepare(h)
		_, err := h.PlanSwitch(t.Context(), "skein", nodefile.Read)
		wantError(t, err, want)
	}
}

func (h *fakeHost) planSwitch(to string) *Switch {
	s, err := h.PlanSwitch(h.t.Context(), to, nodefile.Read)
	if err != nil {
		h.t.Fatal(err)
	}
	return s
}

func TestASwitchIsUndoneUnlessTheNewUserServes(t *testing.T) {
	const restart = "stop, restart, start"
	for _, c := range []struct {
		comesUpAs   int
		interrupted bool
		user, calls string
	}{
		{serviceUID, false, "skein", restart},
		{0, false, "root", restart + ", " + restart},
		{serviceUID, true, "root", restart},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := newFakeHost(t)
			s := h.planSwitch("skein")
			h.system.agentUID = func(string) (int, error) {
				if h.calls == nil {
					return 0, nil
				}
				return c.comesUpAs, nil
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if c.interrupted {
				cancel()
			}
			changed, err := s.Apply(ctx)
			name, works := h.unit(t.Context()).user, c.user == "skein"
			if name != c.user || h.result(nil) != c.calls || changed != works || (err == nil) != works {
				t.Errorf("%+v: got %v, %v, the user %s and %q", c, changed, err, name, h.calls)
			}
		})
	}
}

func TestAStoppedServiceGetsItsDataBackAndStaysStopped(t *testing.T) {
	h := newFakeHost(t)
	h.setUser("skein", "")
	h.properties += "\nActiveState=inactive"
	h.dataOwner = serviceUID
	s := h.planSwitch("root")
	changed, err := s.Apply(t.Context())
	if got := h.result(err); !changed || s.IsActive() || got != "try-restart, give root" {
		t.Errorf("got %v, %q", changed, got)
	}
}

func TestASwitchWaitsUntilTheClusterIsAsHealthyAsBefore(t *testing.T) {
	h := newFakeHost(t)
	h.agent = serviceUID
	var status atomic.Pointer[document.Status]
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(status.Load())
	})}
	l := h.listen()
	go func() { _ = server.Serve(l) }()
	defer server.Close()
	fit := []document.NodeStatus{{Alive: true, Report: &document.NodeReport{Guard: document.GuardReport{Fit: true}}}}
	status.Store(&document.Status{Verdict: document.Degraded, Nodes: fit})
	s := h.planSwitch("skein")
	for now, healthy := range map[*document.Status]bool{
		{Verdict: document.OK, Nodes: fit}:                                        true,
		{Verdict: document.Degraded, Nodes: fit}:                                  true,
		{Verdict: document.Down, Nodes: fit}:                                      false,
		{Verdict: document.Degraded, Nodes: []document.NodeStatus{{Alive: true}}}: false,
	} {
		status.Store(now)
		if err := s.checkHealthy(t.Context()); (err == nil) != healthy {
			t.Errorf("%s with %+v: got %v", now.Verdict, now.Nodes, err)
		}
	}
	if _, err := s.Apply(t.Context()); h.result(err) != "" {
		t.Errorf("an agent that has the user already: got %q", h.result(err))
	}
}
