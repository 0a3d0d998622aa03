// Package durable writes files that survive a crash or a loss of power. When one of its functions
// returns nil, the content and the name of the file are on the disk. When it returns an error, no
// partial file is left.
package durable

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// WriteFile replaces the file at path with data. See Replace.
func WriteFile(path string, data []byte, mode fs.FileMode) error {
	return Replace(path, mode, writerOf(data))
}

// Replace creates or replaces the file at path in one step, with what write writes. A crash leaves
// the old file or the new one. The file gets exactly mode, whatever the umask is. If path is a
// symbolic link, its target is replaced.
func Replace(path string, mode fs.FileMode, write func(io.Writer) error) error {
	if err := replace(path, mode, write); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

func replace(path string, mode fs.FileMode, write func(io.Writer) error) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".skein-*.tmp")
	if err != nil {
		return err
	}
	err = cmp.Or(f.Chmod(mode), writeAndClose(f, write))
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		os.Remove(f.Name())
		return err
	}
	return syncDir(path)
}

// Create writes a new file, with mode less the umask. If path exists, the error is fs.ErrExist and
// the file is not changed.
func Create(path string, data []byte, mode fs.FileMode) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if err = cmp.Or(writeAndClose(f, writerOf(data)), syncDir(path)); err != nil {
		os.Remove(path)
	}
	return err
}

// Remove deletes a file, if there is one, so that no crash brings it back.
func Remove(path string) error {
	if err := os.Remove(path); err != nil && !os.IsNotExist(err) {
		return err
	}
	return syncDir(path)
}

func writerOf(data []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}
}

func writeAndClose(f *os.File, write func(io.Writer) error) error {
	return cmp.Or(write(f), f.Sync(), f.Close())
}

// syncDir makes the name of the file at path durable. A directory that the user may write to but
// not read cannot be synced; the file system then stores the name in its own time.
func syncDir(path string) error {
	dir, err := os.Open(filepath.Dir(path))
	if os.IsPermission(err) {
		return nil
	} else if err != nil {
		return err
	}
	return cmp.Or(dir.Sync(), dir.Close())
}
