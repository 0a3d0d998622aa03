package filesync

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/admin/pipes"
	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

const edge = "edge.hcl"

// host runs a real follower, with real files, against the real API of a cluster without Raft.
type host struct {
	*testing.T
	cluster   *apitest.Cluster
	node      config.Node
	dir, boot string
	successor bool
	takeovers atomic.Int32
	overlay   fakeOverlay
	follower  *Follower
	crash     func()
	seal      func(purpose string, plain []byte) ([]byte, error)
}

// withHosts plays a scenario in virtual time, on two hosts that have no files and do not run yet.
func withHosts(t *testing.T, play func(a, b *host)) { withHostsAt(t, state.Level, play) }

func withHostsAt(t *testing.T, level int, play func(a, b *host)) {
	synctest.Test(t, func(t *testing.T) {
		c := apitest.NewAt(t, level, "lb1", "lb2")
		newHost := func(name string) *host {
			return &host{T: t, cluster: c, node: config.Node{Name: name}, dir: t.TempDir(), boot: "first", crash: func() {}, seal: sealNothing}
		}
		play(newHost("lb1"), newHost("lb2"))
	})
}

// withPair starts both hosts with sites(1, 1) first.
func withPair(t *testing.T, play func(a, b *host)) {
	withHosts(t, func(a, b *host) {
		for _, h := range []*host{a, b} {
			h.node.Configuration = h.write(edge, sites(1, 1))
			h.start()
		}
		a.wantRunning(sites(1, 1))
		play(a, b)
	})
}

// sites returns a configuration with two settings that can change independently.
func sites(first, second int) string {
	const site = "site \"http://%s.test\" {\n  servers  = \"192.0.2.1:80\"\n  max_body = \"%dMiB\"\n}\n"
	return fmt.Sprintf(site+site, "a", first, "b", second)
}

// awaitLooks lets every host notice a change, and then the other host's report of it.
func awaitLooks() {
	time.Sleep(4 * lookEvery)
	synctest.Wait()
}

func (h *host) must(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

// write dates the file by virtual time, since the kernel's clock may not have advanced.
func (h *host) write(name, text string) (path string) {
	path = filepath.Join(h.dir, name)
	h.must(os.MkdirAll(filepath.Dir(path), 0o700))
	h.must(os.WriteFile(path, []byte(text), 0o600))
	h.must(os.Chtimes(path, time.Now(), time.Now()))
	return path
}

// start starts a new follower. One that still runs ends as in a crash.
func (h *host) start() {
	h.crash()
	replica, node, settings := h.cluster.Nodes[h.node.Name], new(watch.Value[*config.Node]), h.node
	node.Set(&settings)
	inside := pipes.New()
	f := New(Options{
		Node: node, Log: slog.New(slog.DiscardHandler), Views: replica.Options().Views, API: inside.Client(state.FilesAuthor + h.node.Name),
		Keys:    &Keys{Sum: []byte("key"), Open: cert.SealKey(make([]byte, 32)).Open, Seal: h.seal},
		Overlay: &h.overlay, Parses: replica.Options().Parses,
		Propose: func(ctx context.Context, cmd state.Command) error {
			_, _, err := replica.Propose(ctx, state.Encode(cmd))
			return err
		},
		TakeOver: func(context.Context) { h.takeovers.Add(1) },
		Dir:      h.dir, Boot: h.boot, Successor: h.successor,
	})
	h.overlay.SetFiles(nil, nil)
	f.Restore()
	h.overlay.atStart = h.overlay.served()
	replica.Set(func(w *apitest.World) { w.Edit = func(r *document.NodeReport) { r.Files = f.Status().Files } })
	ctx, cancel := context.WithCancel(h.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		var serving sync.WaitGroup
		defer serving.Wait()
		serving.Go(func() { _ = api.New(replica.Options()).Serve(ctx, inside) })
		f.Run(ctx)
	}()
	h.follower, h.crash = f, func() { cancel(); <-ended }
	h.Cleanup(h.crash)
	awaitLooks()
}

func (h *host) view() *state.View { return h.cluster.Nodes[h.node.Name].View() }

// reload returns the result for the last file, which must be in that state.
func (h *host) reload(want document.FileState) document.FileResult {
	h.Helper()
	results, err := h.follower.Reload(h.Context(), Request{})
	h.must(err)
	r := results[len(results)-1]
	if r.State != want {
		h.Fatalf("reload of %s: got %s (%v), want %s", h.node.Name, r.State, r.Error, want)
	}
	return r
}

func (h *host) wantRunning(want string) {
	h.Helper()
	if got := string(h.view().Revision.Text); got != want {
		h.Fatalf("the cluster runs\n%swant\n%s", got, want)
	}
}

// wantAlarm demands one alarm with all these texts, or none if there are no texts.
func (h *host) wantAlarm(texts ...string) {
	h.Helper()
	awaitLooks()
	var got []string
	for _, a := range h.follower.Status().Alarms {
		got = append(got, a.Code+": "+a.What+": "+a.Hint)
	}
	if len(got) != min(1, len(texts)) {
		h.Fatalf("%s has the alarms %q, want %q", h.node.Name, got, texts)
	}
	for _, want := range texts {
		if !strings.Contains(got[0], want) {
			h.Errorf("%s has the alarm %q, want %q in it", h.node.Name, got[0], want)
		}
	}
}
