package revisions

import (
	"context"
	"net/http"
	"strconv"
	"sync"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/state"
)

func (s *Handlers) GetNodeWatch(w http.ResponseWriter, _ *http.Request) error {
	own, err := s.watchSelf(s.opts.Views.Get())
	if err != nil {
		return err
	}
	return handler.Answer(w, own)
}

// watchSelf compares this node's traffic. Its Revision is 0 unless the node runs a watched one.
func (s *Handlers) watchSelf(v *state.View) (*document.Watch, error) {
	back, ok := v.Back()
	if u := v.Unconfirmed; u == nil || !u.Watched || !ok || s.opts.Watch == nil || s.opts.Running.Get().Revision != u.Revision {
		return &document.Watch{Groups: []document.WatchGroup{}}, nil
	}
	before := *v
	before.Splits = v.SplitsAt(back.Number)
	before.Read(s.parseStored(back.Text))
	if before.Config == nil {
		return nil, document.Errorf(document.CodeInternal, "", "this node cannot read revision %d", back.Number)
	}
	own, err := s.opts.Watch(&before, v)
	if err == nil {
		own.Revision = v.Unconfirmed.Revision
	}
	return own, err
}

func (s *Handlers) GetWatch(w http.ResponseWriter, r *http.Request) error {
	doc := s.Watch(r.Context())
	if text := r.URL.Query().Get("revision"); text != "" {
		number, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return document.Errorf(document.CodeBadRequest, "", "revision %q is not a number", text)
		}
		v := s.proposer.ViewAt(r.Context(), number)
		if _, stored := v.FormerRevision(number); !stored {
			return document.Errorf(document.CodeNotFound, "`skein history` shows which ones are", "revision %d is not stored", number)
		}
		doc.Trial = trialOf(v, number)
	}
	return handler.Answer(w, doc)
}

// Watch asks all nodes how the watched revision has done so far.
func (s *Handlers) Watch(ctx context.Context) *document.Watch {
	v, all := s.opts.Views.Get(), &document.Watch{Groups: []document.WatchGroup{}}
	if v.Unconfirmed == nil || !v.Unconfirmed.Watched {
		return all
	}
	all.Revision = v.Unconfirmed.Revision
	parts := make([]*document.Watch, len(v.Nodes))
	var wg sync.WaitGroup
	for i, n := range v.Nodes {
		wg.Go(func() {
			if n.Name == s.opts.Self {
				parts[i], _ = s.watchSelf(v)
			} else if own := new(document.Watch); s.peers.AskMember(ctx, http.MethodGet, n.Name, "/v1/node/watch", nil, own) == nil {
				parts[i] = own
			}
		})
	}
	wg.Wait()
	all.Merge(&document.Watch{})
	for i, own := range parts {
		if own != nil && own.Revision == all.Revision {
			all.Merge(own)
		} else if v.Nodes[i].Role != state.Witness {
			all.Missing = append(all.Missing, v.Nodes[i].Name)
		}
	}
	return all
}
