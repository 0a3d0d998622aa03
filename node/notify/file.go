package notify

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"reflect"
	"time"

	"github.com/skeinlb/skein/internal/base/durable"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/notify/incident"
)

// load reads the outbox of the previous agent. Without it, the node relies on its peers' copies.
func (n *Notifier) load() {
	var stored incident.Outbox
	data, err := os.ReadFile(n.opts.File)
	if err == nil {
		err = json.Unmarshal(data, &stored)
	}
	if err == nil {
		n.merge(stored)
	} else if !errors.Is(err, fs.ErrNotExist) {
		n.opts.Log.Warn("cannot read the notification queue; ignoring it", "file", n.opts.File, "err", err)
	}
}

// keepSaved writes each change of the outbox until ctx ends, and returns what the file has then.
func (n *Notifier) keepSaved(ctx context.Context, saved incident.Outbox) incident.Outbox {
	for {
		_, changed := n.outbox.Watch()
		var retry <-chan time.Time
		if written, ok := n.save(saved); ok {
			saved = written
		} else {
			retry = time.After(lastRetry)
		}
		if !watch.Next(ctx, retry, changed) {
			return saved
		}
	}
}

// save writes the outbox, unless it equals saved.
func (n *Notifier) save(saved incident.Outbox) (written incident.Outbox, ok bool) {
	outbox := n.outbox.Get()
	if reflect.DeepEqual(outbox, saved) {
		return outbox, true
	}
	data, err := json.Marshal(outbox)
	if err == nil {
		err = durable.WriteFile(n.opts.File, data, 0o600)
	}
	if err != nil {
		n.opts.Log.Warn("cannot save the notification queue", "err", err)
	}
	return outbox, err == nil
}
