package haproxy

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/watch"
)

// backend finds one by its name, or by "#" and its id. It returns nil if there is none.
func (t *table) backend(name string) *row {
	for _, r := range t.rows {
		if r.kind == backendRow && (r.proxy == name || fmt.Sprint("#", r.iid) == name) {
			return r
		}
	}
	return nil
}

// server finds "backend/server".
func (s *session) server(both string) (*row, error) {
	backend, name, ok := strings.Cut(both, "/")
	if !ok {
		return nil, refusal("Require 'backend/server'.")
	}
	t := s.tableOf(backend)
	b := t.backend(backend)
	if b == nil {
		return nil, refusal("No such backend.")
	}
	for _, r := range t.rows {
		if r.kind == serverRow && r.iid == b.iid && (r.name == name || fmt.Sprint("#", r.sid) == name) {
			return r, nil
		}
	}
	return nil, refusal("No such server.")
}

func (s *session) getWeight(_ context.Context, args []string) error {
	r, err := s.server(args[0])
	if err == nil {
		fmt.Fprintf(s.out, "%d (initial %d)\n", r.counts["uweight"], r.members[0].initial)
	}
	return err
}

func (s *session) setServer(ctx context.Context, args []string) error {
	switch args[1] {
	case "state":
		return s.setState(ctx, args[0], args[2])
	case "weight":
		return s.setWeight(ctx, []string{args[0], args[2]})
	}
	return unknown(append([]string{"set server"}, args...))
}

var adminStates = map[string]string{"ready": "enabled", "drain": "drain", "maint": "disabled"}

func (s *session) setState(ctx context.Context, name, state string) error {
	r, err := s.server(name)
	if err != nil {
		return err
	}
	if adminStates[state] == "" {
		return refusal("'set server <srv> state' expects 'ready', 'drain' and 'maint'.")
	}
	req := document.ServerRequest{State: new(adminStates[state])}
	if m := r.members[0]; m.parked() && state != "maint" {
		req.Weight = &m.initial
	}
	return s.change(ctx, r, req)
}

func (s *session) setWeight(ctx context.Context, args []string) error {
	const most, ofFile = 256, -1
	r, err := s.server(args[0])
	if err != nil {
		return err
	}
	m := r.members[0]
	digits, relative := strings.CutSuffix(args[1], "%")
	n, err := strconv.ParseUint(digits, 10, 20)
	weight := int(n)
	if relative {
		weight = min(m.initial*weight/100, most)
	}
	if err != nil || weight > most {
		return refusal("Absolute weight can only be between 0 and 256 inclusive.")
	}
	req := document.ServerRequest{Weight: &weight}
	if weight == m.Weight && weight == m.initial { // A later change of the file then takes effect.
		req.Weight = new(ofFile)
	}
	if m.parked() { // A weight does not end maintenance.
		req.State = new(adminStates["maint"])
	}
	return s.change(ctx, r, req)
}

// change sets all servers of a row, and waits until the next command of a script would see that.
func (s *session) change(ctx context.Context, r *row, req document.ServerRequest) error {
	if s.cluster == nil {
		return noCluster
	}
	all := document.ServersRequest{ServerRequest: req}
	for _, m := range r.members {
		all.Servers = append(all.Servers, m.key())
	}
	done, err := s.cluster.SetServers(ctx, all)
	if err != nil {
		return err
	}
	// The change is stored. The wait is short, because an agent or another operator may override it.
	for pause := time.Millisecond; pause < time.Second/2; pause *= 2 {
		now := s.tableOf(r.proxy).byKey[r.rowKey]
		if now == nil || now.members[0].admin.String() == done.Servers[0].Admin && (req.Weight == nil || now.members[0].weight == done.Servers[0].Weight) {
			break
		}
		watch.Next(ctx, time.After(pause))
	}
	return nil
}

func (s *session) shutdownSessions(ctx context.Context, args []string) error {
	r, err := s.server(args[0])
	if err != nil {
		return err
	}
	if s.cluster == nil {
		return noCluster
	}
	for _, m := range r.members {
		closed, failed := s.cluster.CloseConnections(ctx, document.ConnectionFilter{Backend: m.backend.Name, Server: m.Name})
		if failed != nil {
			return failed
		}
		for _, n := range closed.Nodes {
			if n.Error != "" {
				err = errors.Join(err, fmt.Errorf("node %s may still have sessions: %s", n.Node, n.Error))
			}
		}
	}
	return err
}
