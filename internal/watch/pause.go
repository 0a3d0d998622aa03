package watch

import "context"

type pauseKey struct{}

// WithPause returns a context under which Next, Wait and Each do not go on while paused is true.
// A simulation stops the goroutines of one node with it, as SIGSTOP would.
func WithPause(ctx context.Context, paused *Value[bool]) context.Context {
	return context.WithValue(ctx, pauseKey{}, paused)
}

// PauseOf returns the value that was given to WithPause, or nil.
func PauseOf(ctx context.Context) *Value[bool] {
	paused, _ := ctx.Value(pauseKey{}).(*Value[bool])
	return paused
}

// Resume returns when ctx is not paused.
func Resume(ctx context.Context) {
	for pause := PauseOf(ctx); pause != nil; {
		paused, changed := pause.Watch()
		if !paused {
			return
		}
		<-changed
	}
}
