package upgrade

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/watch"
)

const (
	// spaceEvery is the pause between two looks at a full disk.
	spaceEvery = 3 * time.Second
	// spaceNeeded is one growth step of the database, so that the next write does not fail again.
	spaceNeeded = 16 << 20
	// reopenRetry is the pause after a successor was refused.
	reopenRetry = 30 * time.Second
)

// reopenAfterFullDisk replaces this process by one of the same version, once a disk that was full
// has space. After a failed write, only a new process verifies the log and may write again. It
// returns an error if the node has to end for that.
func (u *Upgrader) reopenAfterFullDisk(ctx context.Context) error {
	full := func(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) }
	if _, err := u.Cluster.Disk().Wait(ctx, full); err != nil {
		return nil
	}
	for pause := spaceEvery; watch.Next(ctx, time.After(pause)); {
		if !hasSpace(u.ClusterDir) {
			continue
		}
		u.Log.Info("disk space is available again; restarting the agent in place")
		_, err := u.start(ctx, ownImage, NoDeadline)
		if err == nil {
			return nil
		}
		if errors.Is(err, errContainer) {
			return &Restart{why: fmt.Errorf("reopen the log: %w", err)}
		}
		pause = reopenRetry
	}
	return nil
}

func hasSpace(dir string) bool {
	var fs unix.Statfs_t
	return unix.Statfs(dir, &fs) == nil && fs.Bavail*uint64(fs.Bsize) >= spaceNeeded && cluster.Reopenable(dir) == nil
}
