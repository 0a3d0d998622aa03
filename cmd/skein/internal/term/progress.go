package term

import (
	"fmt"
	"sync"
	"time"
)

// progressAfter is how long a human waits before wanting to know for what.
const progressAfter = time.Second

// Progress says on standard error what is waited for, once it takes longer than a second, and takes
// it back when it is over. A program that reads along sees nothing of it.
type Progress struct {
	stopOnce sync.Once
	quit     chan struct{}
	done     chan struct{}
}

// Progress begins to wait for what. The caller stops it before anything else is printed.
func (c *Terminal) Progress(what string) *Progress {
	p := &Progress{quit: make(chan struct{}), done: make(chan struct{})}
	if !c.ErrTTY {
		close(p.done)
		return p
	}
	go func() { // ends with stop
		defer close(p.done)
		t := time.NewTimer(progressAfter)
		defer t.Stop()
		select {
		case <-t.C:
			fmt.Fprintf(c.ErrOut, "%s ...", what)
			<-p.quit
			fmt.Fprint(c.ErrOut, "\r\x1b[K")
		case <-p.quit:
		}
	}()
	return p
}

// Stop may be called more than once.
func (p *Progress) Stop() {
	p.stopOnce.Do(func() { close(p.quit) })
	<-p.done
}
