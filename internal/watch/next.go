package watch

import (
	"context"
	"time"
)

// Next waits until timer fires or one of the channels from Watch is closed. It reports false if ctx
// has ended instead. Any of the channels may be nil, and there may be sixteen of them.
func Next(ctx context.Context, timer <-chan time.Time, changed ...<-chan struct{}) bool {
	var c [16]<-chan struct{}
	copy(c[:len(changed)], changed)
	select {
	case <-ctx.Done():
		return false
	case <-timer:
	case <-c[0]:
	case <-c[1]:
	case <-c[2]:
	case <-c[3]:
	case <-c[4]:
	case <-c[5]:
	case <-c[6]:
	case <-c[7]:
	case <-c[8]:
	case <-c[9]:
	case <-c[10]:
	case <-c[11]:
	case <-c[12]:
	case <-c[13]:
	case <-c[14]:
	case <-c[15]:
	}
	Resume(ctx)
	return true
}

// At returns a timer for Next that fires at t, or never if t is zero.
func At(t time.Time) <-chan time.Time {
	if t.IsZero() {
		return nil
	}
	return time.After(time.Until(t))
}
