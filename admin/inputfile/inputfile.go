// Package inputfile reads files that an operator names, such as configurations and certificates.
//
// It is not meant for other programs.
package inputfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/privsep"
)

// Read reads a file. It refuses one that is larger than any configuration before that is in memory,
// so a disk image or an endless device is an ordinary mistake.
func Read(path string) ([]byte, error) {
	f, err := privsep.Open(path, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readAll(path, f)
}

func readAll(path string, r io.Reader) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(r, config.MaxSize+1))
	if err != nil {
		return nil, err
	}
	if len(text) > config.MaxSize {
		return nil, fmt.Errorf("%s is larger than %d MiB", path, config.MaxSize>>20)
	}
	return text, nil
}

// PipeTimeout is how long Reread waits for a named pipe. Only tests change it.
var PipeTimeout = 5 * time.Second

// Reread is Read for a process that already serves and must not wait for ever. A named pipe without
// a writer is an error after PipeTimeout.
func Reread(path string) ([]byte, error) {
	if info, err := privsep.Stat(path); err != nil || info.Mode()&fs.ModeNamedPipe == 0 {
		return Read(path)
	}
	f, err := privsep.Open(path, syscall.O_NONBLOCK)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	end := time.Now().Add(PipeTimeout)
	if err := f.SetReadDeadline(end); err != nil {
		return nil, err
	}
	for {
		text, err := readAll(path, f)
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded), err == nil && len(text) == 0 && time.Now().After(end):
			return nil, fmt.Errorf("%s is a named pipe, and no program has written a whole file into it within %v", path, PipeTimeout)
		case err != nil || len(text) > 0:
			return text, err
		}
		time.Sleep(10 * time.Millisecond) // A pipe without a writer reads as empty.
	}
}
