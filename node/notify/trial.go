package notify

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/node/notify/notice"
)

// Test sends one message to the named receiver, or to all if name is empty. It takes the way and
// the template of a real message, but it is not retried and raises no alarm.
func (n *Notifier) Test(ctx context.Context, name string) []document.ReceiverReply {
	blocks := slices.DeleteFunc(slices.Clone(n.opts.Config.Get().Notify), func(c *config.Notify) bool {
		return name != "" && c.Name != name
	})
	id, now := "test-"+rand.Text()[:8], time.Now()
	test := eventMessage(n.opts.Node, document.Event{
		ID: id, Name: id, At: now, Kind: document.EventIncident, SeenBy: n.opts.Node,
		What: "test message from " + n.opts.Node + "; no action is needed",
	}, now)
	replies := make([]document.ReceiverReply, len(blocks))
	var wg sync.WaitGroup
	for i, block := range blocks {
		wg.Go(func() {
			result := new(notice.Attempts).Try(ctx, n.opts.Way(block), test.render(block.Body))
			replies[i] = document.ReceiverReply{Name: block.Name, Reply: result.Reason}
			if result.Reason == "" {
				replies[i].Accepted, replies[i].Reply = true, result.Reply
			} else if ctx.Err() != nil {
				replies[i].Reply = "no reply yet; the message may still arrive, and a real one gets more time"
			}
		})
	}
	wg.Wait()
	return replies
}
