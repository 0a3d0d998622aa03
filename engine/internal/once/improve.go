package once

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/engine/internal/coding"
)

const (
	// After so many uses, a body is compressed again at a high level. By then the uses of an ordinary
	// body have saved more time than that takes.
	improveAfter = 64

	// After each body, the improver rests for so many times as long as it has worked. So it takes a
	// tenth of one core at most, whatever the bodies contain.
	restFactor = 9

	improvePiece = 16 << 10 // bytes between two chances for other goroutines to run
)

// improver lets one goroutine at a time compress a body again.
type improver struct {
	busy    atomic.Bool // A goroutine works, or its rest lasts.
	working sync.Mutex  // The goroutine holds it.
}

// run does work, and then begins the rest. The caller has set busy.
func (i *improver) run(work func()) {
	i.working.Lock()
	defer i.working.Unlock()
	began := time.Now()
	work()
	time.AfterFunc(restFactor*time.Since(began), func() { i.busy.Store(false) })
}

// wait returns when the present work has ended. That is soon if its cache is closed.
func (i *improver) wait() {
	i.working.Lock()
	defer i.working.Unlock()
}

// noteUse counts a use of the stored body. The count stays at improveAfter while the improver is
// busy, and is above that from the body's one turn on.
func (b *Body) noteUse() {
	uses, improver := &b.object.Uses, &b.store.improver
	switch n := uses.Load(); {
	case n < improveAfter:
		uses.CompareAndSwap(n, n+1)
	case n == improveAfter && improver.busy.CompareAndSwap(false, true):
		uses.Store(improveAfter + 1)
		b.object.Acquire() // It cannot fail, because b has the object on loan.
		plain := Body{key: b.key, store: b.store, bodies: b.bodies, object: b.object}
		plain.replay()
		go improver.run(plain.improve)
	}
}

// improve replaces the stored body that b is Replaying by a smaller one, and closes b.
func (b *Body) improve() {
	defer b.Close()
	better := Body{key: b.key, store: b.store, left: b.key.length()}
	defer better.Close()
	better.beginCopy(b.bodies)
	if better.state != Copying { // There is no room now, so further uses earn another turn.
		b.object.Uses.Store(0)
		return
	}
	better.object.Uses.Store(improveAfter + 1)
	if b.store.BeforeWork != nil {
		b.store.BeforeWork()
	}
	e := coding.Thorough(b.key.coding())
	for b.Has(Replaying) && better.state == Copying {
		data := b.Next(improvePiece)
		e.Encode(data)
		better.Copy(data)
		runtime.Gosched()
	}
	e.Finish()
	if int64(len(e.Out)) < b.object.Size()-b.key.length() {
		better.Keep(e.Out)
	}
}
