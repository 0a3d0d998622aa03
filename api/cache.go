package api

import (
	"context"
	"net/http"
	"strings"
	"sync"
)

// PurgeRequest says which answers are to be removed from the cache: those that everything fits that is said, or All.
type PurgeRequest struct {
	Host   string `json:"host,omitempty"`   // with a port, or of any
	Path   string `json:"path,omitempty"`   // with whatever query, unless it has one
	Prefix string `json:"prefix,omitempty"` // of the path
	All    bool   `json:"all,omitempty"`    // remove every response
}

// Purged says what has gone from the cache of each node.
type Purged struct {
	Nodes []NodePurged `json:"nodes"`
}

// NodePurged is a node's part in it.
type NodePurged struct {
	Node    string `json:"node"`
	Objects int    `json:"objects"`         // answers that went
	Error   string `json:"error,omitempty"` // why it is not known whether any did
}

// check refuses a request that says nothing, or what does not go together.
func (r PurgeRequest) check() error {
	some := r.Host != "" || r.Path != "" || r.Prefix != ""
	path := r.Path + r.Prefix
	switch {
	case r.All == some:
		return errorf(CodeBadRequest, "give a host, a path or a prefix, or `all`", "the request does not select anything to remove from the cache")
	case r.Path != "" && r.Prefix != "":
		return errorf(CodeBadRequest, "give only one of them", "a path and a prefix cannot be combined")
	case path != "" && !strings.HasPrefix(path, "/"):
		return errorf(CodeBadRequest, `a path begins with a slash, as in "/news"; the host is a field of its own`, "%q is not a path", path)
	case strings.ContainsAny(r.Host, "/?#@ "):
		return errorf(CodeBadRequest, `give only the name, as in "www.example.com"`, "%q is not a host", r.Host)
	}
	return nil
}

// postNodePurge removes answers from this node's cache.
func (s *Server) postNodePurge(w http.ResponseWriter, r *http.Request) error {
	req, err := purgeRequest(r)
	if err != nil {
		return err
	}
	return answer(w, s.purgeSelf(req))
}

func purgeRequest(r *http.Request) (req PurgeRequest, err error) {
	if err = decode(r.Body, &req); err == nil {
		err = req.check()
	}
	return req, err
}

func (s *Server) purgeSelf(req PurgeRequest) NodePurged {
	return NodePurged{Node: s.opts.Self, Objects: s.opts.Purge(req)}
}

// postPurge removes answers from the caches of all nodes.
func (s *Server) postPurge(w http.ResponseWriter, r *http.Request) error {
	req, err := purgeRequest(r)
	if err != nil {
		return err
	}
	nodes := s.opts.Views.Get().Nodes
	all := Purged{Nodes: make([]NodePurged, len(nodes))}
	ctx, cancel := context.WithTimeout(r.Context(), peerTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for i, n := range nodes {
		if n.Name == s.opts.Self {
			all.Nodes[i] = s.purgeSelf(req)
			continue
		}
		wg.Go(func() {
			all.Nodes[i].Node = n.Name
			if err := s.call(ctx, http.MethodPost, n.Name, "/v1/node/cache/purge", req, &all.Nodes[i]); err != nil {
				all.Nodes[i].Error = unreachable(err)
			}
		})
	}
	wg.Wait()
	return answer(w, all)
}
