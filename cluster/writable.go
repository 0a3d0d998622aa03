package cluster

import (
	"context"
	"fmt"
	"time"
)

// A quiet log writes nothing, so a node can answer every question with a disk that no longer works.
// Before the only vote depends on a disk, its node proves that it can write.

// keyProbe takes the test write. Its value is never read.
var keyProbe = []byte("skein.probe")

// proveWrite answers frameWrite with a synced write. An ErrDisk means that it failed or hangs.
func (c *Cluster) proveWrite(ctx context.Context) error {
	var written chan error
	for {
		// This also keeps further writes from piling up behind one that hangs.
		if err := c.election.absent(); err != nil {
			return &refusal{text: err.Error(), is: ErrDisk}
		}
		if written == nil {
			written = make(chan error, 1)
			go func() { written <- c.store.SetUint64(keyProbe, c.life) }()
		}
		select {
		case err := <-written:
			return err
		case <-time.After(roundLook):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// askToWrite returns nil if a node has just written to its disk, and an ErrDisk if it could not.
func (c *Cluster) askToWrite(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeout(ctx, rpcTimeout+2*c.pace.Get().Write)
	defer cancel()
	_, err := c.askOnce(ctx, node, frameWrite, nil)
	if err != nil {
		return fmt.Errorf("it has not shown that it can write: %w", err)
	}
	return nil
}
