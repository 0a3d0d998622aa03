package discovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
)

// A file of allowed addresses applies whole or not at all, because half of a download would close a
// site. So a refused file can keep an address that the operator has deleted, and that must be loud.

// removalWait is how long such a file may be empty or invalid while a job rewrites it in place.
const removalWait = 3 * time.Second

// NotRemoved is the problem of a file of allowed addresses that is refused, and lacks one of the
// list in force.
type NotRemoved struct {
	error
	Hint  string // It names the line to write.
	Since time.Time
}

// IsLasting reports whether a job that rewrites the file has had its time.
func (n NotRemoved) IsLasting() bool { return time.Since(n.Since) >= removalWait }

// judgeRemoval returns nil if a file without networks clears the list, and otherwise what is wrong
// with the file. An empty file takes a sole address away. Several need [], because a failed job
// leaves an empty file too.
func (d *listReader) judgeRemoval(list, last networkList, refusal error) error {
	isEmpty := errors.Is(refusal, errNoneAdmitted)
	mayClear := isEmpty && !d.trusts
	ownFile := last.Source == d.from.String()
	if mayClear && (list.cleared || ownFile && len(last.Networks) == 0) {
		refusal = nil
	}
	_, unreadable := errors.AsType[*fs.PathError](refusal)
	if refusal == nil || unreadable || !ownFile || len(config.Without(last.Networks, list.Networks)) == 0 {
		d.lacksSince = time.Time{}
		return refusal
	}
	if d.lacksSince.IsZero() {
		d.lacksSince = time.Now()
	}
	problem := NotRemoved{refusal, "correct that line, or put # before it", d.lacksSince}
	switch {
	case mayClear && len(last.Networks) == 1 && problem.IsLasting():
		d.lacksSince = time.Time{}
		return nil
	case mayClear:
		problem.Hint = "to admit none of its addresses, write the line []"
	case isEmpty:
		problem.Hint = "write one address on a line, because the list also names trusted proxies"
	case !list.skipped:
		problem.Hint = "write one address or network on each line"
	}
	return problem
}

// RereadAllowed reads the files of allowed addresses now, and returns those that keep an address
// which they have lost. It waits up to removalWait for a file that may be half written.
func (ls *Lists) RereadAllowed(ctx context.Context) []ListFailure {
	var feeds []*listFeed
	ls.follower.mu.Lock()
	for key, feed := range ls.feeds {
		if feed.inForce && key.allows && key.from.Kind == config.FromFile {
			feeds = append(feeds, feed)
		}
	}
	ls.follower.mu.Unlock()
	for _, feed := range feeds {
		problem, lacks := errors.AsType[NotRemoved](feed.Refresh(ctx, 0).Problem)
		if lacks && watch.Next(ctx, time.After(removalWait-time.Since(problem.Since))) {
			feed.Refresh(ctx, 0)
		}
	}
	return slices.DeleteFunc(ls.Failing(), func(l ListFailure) bool { return l.NotRemoved() == nil })
}

// NotRemoved returns the problem of l if it keeps deleted addresses admitted, or else nil.
func (l ListFailure) NotRemoved() *NotRemoved {
	if problem, lacks := errors.AsType[NotRemoved](l.Problem); lacks && problem.IsLasting() {
		problem.error = fmt.Errorf("%w; list %s still admits the addresses that the file has lost", problem.error, l.Name)
		return &problem
	}
	return nil
}
