package watch

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestNextEndsWithAnyOfItsChannels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for i := range 9 {
			all, closed := make([]<-chan struct{}, 9), make(chan struct{})
			close(closed)
			if all[i] = closed; !Next(ctx, nil, all...) {
				t.Errorf("channel %d does not end the wait", i)
			}
		}
		if !Next(ctx, At(time.Now().Add(time.Second))) {
			t.Error("the timer does not end the wait")
		}
		if Next(ctx, At(time.Time{})) {
			t.Error("the wait ends although nothing has happened")
		}
	})
}
