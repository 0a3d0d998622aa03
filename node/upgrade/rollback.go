package upgrade

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// KeepRollbackFile is the name of a file in the data directory. While a node has it, the cluster's
// level is not raised. It is a file because the former version, which cannot store such a wish,
// still runs when the operator makes it.
const KeepRollbackFile = "keep-rollback"

// KeepsRollback is true while this node keeps the cluster below its own level.
func (u *Upgrader) KeepsRollback() *watch.Value[bool] { return &u.keepsRollback }

// EndRollback removes the file, and reports whether it was there.
func (u *Upgrader) EndRollback() (bool, error) {
	err := os.Remove(filepath.Join(u.Node.DataDir, KeepRollbackFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

func (u *Upgrader) lookAtRollback(v *state.View) {
	_, err := os.Stat(filepath.Join(u.Node.DataDir, KeepRollbackFile))
	if keeps := err == nil && v.Level() < u.Level; keeps != u.keepsRollback.Get() {
		u.keepsRollback.Set(keeps)
	}
}

// watchRollback follows the file until the cluster has this version's level.
func (u *Upgrader) watchRollback(ctx context.Context) {
	for {
		v := u.Machine.Views().Get()
		u.lookAtRollback(v)
		if v.Level() >= u.Level || !watch.Next(ctx, watch.Again(statEvery)) {
			return
		}
	}
}
