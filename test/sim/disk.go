package sim

import (
	"errors"
	"sync"
	"time"
)

// disk is a node's disk, as far as it can fail.
type disk struct {
	mu     sync.Mutex
	broken bool
	takes  time.Duration // each synced write
	most   time.Duration // that takes has ever been
	until  time.Time     // It hangs until then.
}

var errDisk = errors.New("input/output error")

func (d *disk) sync() error { return d.syncUnless(func() bool { return false }) }

func (d *disk) syncUnless(killed func() bool) error {
	d.mu.Lock()
	takes := d.takes
	d.mu.Unlock()
	for ; takes > 0 && !killed(); takes -= 200 * time.Millisecond {
		time.Sleep(min(takes, 200*time.Millisecond))
	}
	for d.hanging() && !killed() {
		time.Sleep(50 * time.Millisecond)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.broken {
		return errDisk
	}
	return nil
}

func (d *disk) fail() { d.mu.Lock(); d.broken = true; d.mu.Unlock() }

func (d *disk) slow(takes time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.takes, d.most = takes, max(d.most, takes)
}

func (d *disk) pace() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.takes
}

func (d *disk) slowest() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.most
}

func (d *disk) failed() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.broken
}

func (d *disk) hang(long time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.until = time.Now().Add(long)
}

func (d *disk) hanging() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Now().Before(d.until)
}

func (d *disk) mend() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.broken, d.until = false, time.Time{}
}
