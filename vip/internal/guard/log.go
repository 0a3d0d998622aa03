package guard

import (
	"context"
	"log/slog"

	"github.com/skeinlb/skein/vip/internal/model"
)

// logInBackground makes g.log a logger that never makes the loop wait for a disk: lines go through a bounded queue, and what
// does not fit is lost. The function returned writes out what is queued.
func (g *guard) logInBackground(to *slog.Logger) (flush func()) {
	q := make(chan slog.Record, 4*model.MaxVIPs)
	done := make(chan struct{})
	g.log = slog.New(queueHandler{q})
	go func() {
		defer close(done)
		for r := range q {
			to.Handler().Handle(context.Background(), r)
		}
	}()
	return func() {
		close(q)
		<-done
	}
}

type queueHandler struct{ q chan slog.Record }

func (h queueHandler) Enabled(context.Context, slog.Level) bool { return true }

func (h queueHandler) WithAttrs([]slog.Attr) slog.Handler { return h } // the guard uses neither

func (h queueHandler) WithGroup(string) slog.Handler { return h }

func (h queueHandler) Handle(_ context.Context, r slog.Record) error {
	select {
	case h.q <- r:
	default:
	}
	return nil
}
