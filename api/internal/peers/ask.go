package peers

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/decode"
	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/state"
)

// SlowTimeout is the time that a node gets if it needs more than the usual time for its report.
const SlowTimeout = 3 * time.Second

// Ask gets a document from another node.
func (s *Client) Ask(ctx context.Context, node, path string, doc any) error {
	return s.Call(ctx, http.MethodGet, node, path, nil, doc)
}

// Call sends a request to another node and reads its answer.
func (s *Client) Call(ctx context.Context, method, node, path string, body, doc any) error {
	var sent io.Reader
	if body != nil {
		b, err := json.Marshal(body)
		if err != nil {
			return fmt.Errorf("ask %s: %w", node, err)
		}
		sent = bytes.NewReader(b)
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://"+node+path, sent)
	if err != nil {
		return fmt.Errorf("ask %s: %w", node, err)
	}
	resp, err := s.http.Do(req)
	if err != nil {
		var ue *url.Error
		if errors.As(err, &ue) {
			err = ue.Err
		}
		return err
	}
	defer resp.Body.Close()
	answer := io.LimitReader(resp.Body, 64<<20) // a report has some 200 bytes for each server
	if resp.StatusCode != http.StatusOK {
		var e document.Error
		if json.NewDecoder(answer).Decode(&e) != nil || e.Message == "" {
			return fmt.Errorf("unexpected response %s", resp.Status)
		}
		return &e
	}
	if err := decode.Document(answer, doc); err != nil {
		return fmt.Errorf("read its response: %w", err)
	}
	return nil
}

// Unreachable says in short why a node could not be asked.
func Unreachable(err error) string { return UnreachableWithin(err, PeerTimeout) }

// UnreachableWithin is unreachable for who was given another time.
func UnreachableWithin(err error, wait time.Duration) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return "no response within " + wait.String()
	}
	return err.Error()
}

// AskMember sends a request that takes a node some time. It waits less for a node that is not
// alive.
func (s *Client) AskMember(ctx context.Context, method, node, path string, req, doc any) error {
	limit := PeerTimeout
	if slices.ContainsFunc(s.opts.Peers.Members(), func(m status.Member) bool { return m.Name == node && m.Alive }) {
		limit = replayTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return s.Call(ctx, method, node, path, req, doc)
}

// Gather sends a request to every balancer, and calls own for this one. It passes each answer to
// take, in the order of the nodes, and returns those that have failed or for which take has.
func Gather[T any](ctx context.Context, s *Client, method, path string, body any, own func() T, take func(node string, part T) error) (missing []document.MissingPart) {
	nodes := slices.DeleteFunc(slices.Clone(s.opts.Views.Get().Nodes), func(n state.Node) bool { return n.Role == state.Witness })
	parts, errs := make([]T, len(nodes)), make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() {
			if n.Name == s.opts.Self {
				parts[i] = own()
			} else {
				errs[i] = s.AskMember(ctx, method, n.Name, path, body, &parts[i])
			}
		})
	}
	wg.Wait()
	for i, n := range nodes {
		var refusal *document.Error
		if errors.As(errs[i], &refusal) && refusal.Code == document.CodeNotFound {
			missing = append(missing, document.MissingPart{Node: n.Name, Why: "its version is too old"})
		} else if errs[i] != nil {
			missing = append(missing, document.MissingPart{Node: n.Name, Why: "it does not respond"})
		} else if err := take(n.Name, parts[i]); err != nil {
			missing = append(missing, document.MissingPart{Node: n.Name, Why: err.Error()})
		}
	}
	return missing
}

// Alive reports whether gossip counts another node as alive.
func (s *Client) Alive(node string) bool {
	return slices.ContainsFunc(s.opts.Peers.Members(), func(m status.Member) bool { return m.Name == node && m.Alive })
}

// CheckAlive returns an error for a node that neither counts as alive nor responds. One that has
// just started may respond before gossip and the guards have noticed it.
func (s *Client) CheckAlive(ctx context.Context, node string) error {
	if s.Alive(node) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, PeerTimeout)
	defer cancel()
	err := s.Ask(ctx, node, "/v1/node"+document.Selection{}.Query(), new(document.NodeReport))
	if s.Alive(node) {
		return nil
	}
	return err
}

// Patience is how long a node is waited for that may take as long as most: one that nobody hears gets a moment.
func (s *Client) Patience(node string, most time.Duration) time.Duration {
	for _, m := range s.opts.Peers.Members() {
		if m.Name == node && m.Alive {
			return most
		}
	}
	return PeerTimeout
}

// replayTimeout is the time that a node has to decide its sample twice.
const replayTimeout = 5 * time.Second

// PeerTimeout is the time that another node has for its report.
const PeerTimeout = 500 * time.Millisecond
