package node

import (
	"context"
	"os"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/internal/watch"
)

// lookEvery is between two looks at the file that an upgrade would start.
const lookEvery = time.Second

// askAgainMost bounds the pause before a binary that has not told its version is asked again. The pause begins at lookEvery, and doubles.
const askAgainMost = time.Minute

// coupleProgram: the binary on the disk -> this node's report. One that fails is asked again although it is the same: the host may have been
// too busy, or the file not executable yet.
func (n *Node) coupleProgram(ctx context.Context) {
	var seen os.FileInfo
	var wait time.Duration // after the last failure; 0: there was none
	var again time.Time
	for {
		info, err := os.Stat(n.program)
		other := err == nil && (seen == nil || !os.SameFile(seen, info) || !seen.ModTime().Equal(info.ModTime()) || seen.Size() != info.Size() || seen.Mode() != info.Mode())
		switch {
		case err != nil:
			seen = nil
			n.onDisk.Update(func(p api.Program) api.Program {
				p.Version, p.Level, p.Differs, p.Problem = "", 0, true, err.Error()
				return p
			})
		case other || wait > 0 && time.Now().After(again):
			seen = info
			version, level, err := n.version, n.level, error(nil)
			differs := !isOwnImage(info)
			if differs {
				version, level, err = versionOf(ctx, n.program)
			}
			if other || err == nil {
				wait = 0
			}
			if err != nil {
				wait = min(max(2*wait, lookEvery), askAgainMost)
				again = time.Now().Add(wait)
			}
			n.onDisk.Update(func(p api.Program) api.Program {
				p.Version, p.Level, p.Differs, p.Problem = version, level, differs, ""
				if err != nil {
					p.Problem = err.Error()
				}
				return p
			})
		}
		select {
		case <-watch.Again(lookEvery):
		case <-ctx.Done():
			return
		}
	}
}

// isOwnImage reports whether a file is the one that runs here.
func isOwnImage(info os.FileInfo) bool {
	own, err := os.Stat(ownImage)
	return err == nil && os.SameFile(own, info)
}
