package api

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/state"
)

// ServersRequest changes several servers. Nothing is changed if one of them is unknown, or if the
// changes together would take a service down.
type ServersRequest struct {
	Servers []string `json:"servers"` // as "backend/server"
	ServerRequest
}

func (s *Server) postServer(w http.ResponseWriter, r *http.Request) error {
	var req ServerRequest
	if err := decode(r.Body, &req); err != nil {
		return err
	}
	done, err := s.setServers(r, []state.ServerKey{serverKeyIn(r)}, req)
	if err != nil {
		return err
	}
	return answer(w, done[0])
}

func (s *Server) postServers(w http.ResponseWriter, r *http.Request) error {
	var req ServersRequest
	if err := decode(r.Body, &req); err != nil {
		return err
	}
	if len(req.Servers) == 0 {
		return errorf(CodeBadRequest, "", "the request names no server")
	}
	var keys []state.ServerKey
	for _, name := range req.Servers {
		backend, server, ok := strings.Cut(name, "/")
		if !ok {
			return errorf(CodeBadRequest, "write it as shop/web4", "%q is not the name of a backend and a server", name)
		}
		keys = append(keys, state.ServerKey{Backend: backend, Server: server})
	}
	done, err := s.setServers(r, keys, req.ServerRequest)
	if err != nil {
		return err
	}
	return answer(w, ServerList{AsOf: s.asOf(), Servers: done})
}

// setServers changes servers, and returns them as they are then.
func (s *Server) setServers(r *http.Request, keys []state.ServerKey, req ServerRequest) ([]ServerStatus, error) {
	var cmds []state.Command
	for _, k := range keys {
		cmd, err := s.serverCommand(k, req, s.author(r))
		if err != nil {
			return nil, err
		}
		cmds = append(cmds, cmd)
	}
	ctx := r.Context()
	if len(cmds) > 1 && !forced(ctx) {
		ctx = withHealth(ctx, s.healthFor(ctx))
		if err := s.judgeAhead(ctx, cmds...); err != nil {
			return nil, err
		}
	}
	for i, k := range keys {
		if _, err := s.propose(ctx, cmds[i]); err != nil {
			return nil, err
		}
		is := s.opts.Views.Get().Admin(k.Backend, k.Server)
		s.opts.Log.Info("server set", "backend", k.Backend, "server", k.Server, "state", is.State, "weight", is.Weight, "by", s.author(r))
	}
	now := map[state.ServerKey]*ServerStatus{}
	for _, b := range s.status(r.Context()).Backends {
		for i, srv := range b.Servers {
			now[state.ServerKey{Backend: b.Name, Server: srv.Name}] = &b.Servers[i]
		}
	}
	var done []ServerStatus
	for _, k := range keys {
		if now[k] == nil {
			return nil, errorf(CodeNotFound, "", "server %s has been removed from the configuration in the meantime", k)
		}
		done = append(done, *now[k])
	}
	return done, nil
}

func (s *Server) serverCommand(k state.ServerKey, req ServerRequest, by string) (state.Command, error) {
	conf := s.opts.Views.Get().Config
	if err := knownServer(conf, k.Backend, k.Server); err != nil {
		return nil, err
	}
	cmd := state.SetServer{Backend: k.Backend, Server: k.Server, Weight: req.Weight, By: by, At: time.Now()}
	if pool := conf.Backend(k.Backend).PoolOf(k.Server); pool != nil {
		cmd.Of = pool.Name
	}
	switch {
	case req.State == nil && req.Weight == nil:
		return nil, errorf(CodeBadRequest, "", "the request has neither a state nor a weight, so there is nothing to change")
	case req.Weight != nil && (*req.Weight < -1 || *req.Weight > 256):
		return nil, errorf(CodeBadRequest, "", "weight %d is not between 0 and 256 (-1 restores the weight of the configuration)", *req.Weight)
	case req.State != nil:
		cmd.State = state.AdminState(*req.State)
		if !slices.Contains([]state.AdminState{state.Enabled, state.Drain, state.Disabled}, cmd.State) {
			return nil, errorf(CodeBadRequest, "use enabled, drain or disabled", "unknown server state %q", *req.State)
		}
	}
	return cmd, nil
}
