package notice

import (
	"context"
	"errors"
	"testing"
)

func TestAMailCountsAsAcceptedOnlyIfSomeRecipientHasIt(t *testing.T) {
	var attempts Attempts
	for _, secondAccepts := range []bool{false, true} {
		got := attempts.Try(t.Context(), func(_ context.Context, m Message) error {
			if len(m.delivery.settled) > 0 {
				t.Error("refused recipients are not tried again")
			}
			m.delivery.settled, m.delivery.refusals = map[string]bool{"a": true, "b": true}, []string{"a", "b"}
			if secondAccepts {
				m.delivery.refusals = []string{"a"}
			}
			return Final{errors.New("550 no\nsuch user")}
		}, Message{})
		if want := (Result{Accepted: secondAccepts, ReceiverWorks: true, Reason: "550 no such user"}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
