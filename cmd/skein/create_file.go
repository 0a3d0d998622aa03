package main

import (
	"errors"
	"io/fs"

	"github.com/skeinlb/skein/internal/base/advice"
	"github.com/skeinlb/skein/internal/base/durable"
)

// createFile writes a file that is not there yet: what was written before may be worth keeping. The file is whole and on the disk
// afterwards, or it is not there.
func createFile(path string, text []byte, mode fs.FileMode) error {
	err := durable.Create(path, text, mode)
	if errors.Is(err, fs.ErrExist) {
		return advice.Errorf("give another name, or move that file away", "%s exists already; it was not changed", path)
	}
	if err != nil {
		return advice.Explain(err)
	}
	return nil
}
