package term

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"
)

// What takes longer than a second is said on a terminal, and taken back.
func TestProgressIsSaidAfterASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var errOut bytes.Buffer
		c := &Terminal{ErrOut: &errOut, ErrTTY: true}
		p := c.Progress("waiting for lb2")
		time.Sleep(900 * time.Millisecond)
		p.Stop()
		if errOut.Len() > 0 {
			t.Errorf("after 900ms: %q", &errOut)
		}
		p = c.Progress("waiting for lb3")
		time.Sleep(1100 * time.Millisecond)
		p.Stop()
		p.Stop()
		if got, want := errOut.String(), "waiting for lb3 ...\r\x1b[K"; got != want {
			t.Errorf("after 1.1s: %q, want %q", got, want)
		}
	})
}
