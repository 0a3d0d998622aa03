package main

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
)

// createFile writes a file that is not there yet: what was written before may be worth keeping. The file is whole and on the disk
// afterwards, or it is not there.
func createFile(path string, text []byte, mode fs.FileMode) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if errors.Is(err, fs.ErrExist) {
		return failf("give another name, or move that file away", "%s exists already; it was not changed", path)
	}
	if err != nil {
		return failed(err)
	}
	_, err = f.Write(text)
	if err = cmp.Or(err, f.Sync(), f.Close()); err != nil {
		os.Remove(path)
		return failed(err)
	}
	return nil
}
