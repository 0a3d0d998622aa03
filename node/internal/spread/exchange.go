package spread

import (
	"context"
	"encoding/json"
	"maps"
	"net"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/feed"
)

// received is a peer's newest report. It stays when the stream ends, as it does in an upgrade.
type received struct {
	report
	at time.Time
}

type reports = map[string]received

// exchange sends this node's newest report to its subscribers, and collects those of the peers.
type exchange struct {
	peers    watch.Value[[]string]
	own      watch.Value[[]byte]
	received watch.Value[reports]
}

func (e *exchange) run(ctx context.Context, l net.Listener, dial feed.Dial) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { feed.Subscribe(ctx, &e.peers, dial, e) })
	feed.Serve(ctx, l, func(ctx context.Context, s *feed.Stream) {
		e.own.Each(ctx, func(frame []byte) { _ = s.Send(frame) }) // An error ends ctx.
	})
}

func (e *exchange) send(r report) {
	if frame, err := json.Marshal(r); err == nil {
		setIfChanged(&e.own, frame)
	}
}

// Receive implements feed.Receiver.
func (e *exchange) Receive(node string, frame []byte) error {
	r := received{at: time.Now()}
	if err := json.Unmarshal(frame, &r.report); err != nil {
		return err
	}
	e.received.Update(func(old reports) reports {
		all := reports{}
		maps.Copy(all, old)
		all[node] = r
		return all
	})
	return nil
}

// Ended implements feed.Receiver.
func (e *exchange) Ended(string) {}
