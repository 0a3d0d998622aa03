// Package spool is a queue of bytes that overflows into a temporary file.
//
// It lets a body wait for a slow peer without occupying the other one. A Spool belongs to one event
// loop and never blocks it: goroutines read and write the file. When the file cannot grow, the
// queue loses nothing. It only takes no more until it has been read.
package spool

import (
	"errors"
	"math"
	"os"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// chunk is how much is collected in memory before it is written, and how much is read at once.
const chunk = 128 << 10

// Kind bounds the files of all spools with one purpose. A full spool fails an upload but only slows
// a response down, so responses get less, and cannot take the room of uploads.
type Kind struct {
	each     int64 // bytes in one file
	share    int64 // All files take at most 1/share of the space that the file system has for them.
	inMemory int64 // They take at most so many bytes of a tmpfs.
	used     atomic.Int64
}

var (
	Uploads   = &Kind{each: math.MaxInt64, share: 2, inMemory: math.MaxInt64}
	Responses = &Kind{each: 1 << 30, share: 4, inMemory: 64 << 20} // 1 GiB is nginx's default.
)

// permits reports whether the files may grow by so many bytes.
func (k *Kind) permits(growth int64, fs *unix.Statfs_t) bool {
	used := k.used.Load()
	most := (used + int64(fs.Bavail)*int64(fs.Bsize)) / k.share
	if fs.Type == unix.TMPFS_MAGIC {
		most = min(most, k.inMemory)
	}
	return used+growth <= most
}

// Spool is the queue. Its bytes are, in order: out[at:], the file from read to written, the chunk
// that is being written, and in.
type Spool struct {
	// Immutable.
	kind *Kind
	post func(func())
	wake func()

	// Owned by the loop.
	out, in, spare []byte
	at             int
	read, written  int64
	length         int64 // of the queue
	busy           bool  // A goroutine has the file.
	writing        bool
	wanted         bool // The reader waits for the file.
	full, closed   bool
	err            error

	// Owned by the goroutine while busy is set.
	file *os.File
	size int64 // of the file
}

// New returns an empty spool. post runs a function on the loop,
// from any goroutine. wake is called on the loop when Room or Next may have more.
func New(kind *Kind, post func(func()), wake func()) *Spool {
	return &Spool{kind: kind, post: post, wake: wake}
}

// Len returns the number of bytes in the queue.
func (s *Spool) Len() int64 { return s.length }

// Room returns how many bytes Write should get now.
func (s *Spool) Room() int { return max(0, chunk-len(s.in)) }

// Full reports that there will be no Room until the queue has been read.
func (s *Spool) Full() bool { return s.full && s.Room() == 0 }

// Err returns why the file could not be read. The rest of the queue is lost then.
func (s *Spool) Err() error { return s.err }

// Write appends b, also beyond Room.
func (s *Spool) Write(b []byte) {
	s.in = append(s.in, b...)
	s.length += int64(len(b))
	s.work()
}

// Next removes and returns up to n bytes, which are valid until the next call. It returns none if
// the queue is empty, or if they have to come from the file first.
func (s *Spool) Next(n int) []byte {
	if s.at == len(s.out) {
		if s.read < s.written || s.writing {
			s.wanted = true
			s.work()
			return nil
		}
		s.out, s.in, s.at = s.in, s.out[:0], 0
		s.read, s.written, s.full = 0, 0, false // The file is used again from its beginning.
	}
	b := s.out[s.at:min(len(s.out), s.at+n)]
	s.at += len(b)
	s.length -= int64(len(b))
	return b
}

// Close deletes the file. wake is not called any more.
func (s *Spool) Close() {
	s.closed = true
	s.work()
}

// work starts the next operation on the file, if there is one and none is under way.
func (s *Spool) work() {
	switch {
	case s.busy:
	case s.closed:
		if s.busy = true; s.file != nil {
			go func() { // Freeing a large file takes time.
				s.file.Close()
				s.kind.used.Add(-s.size)
			}()
		}
	case s.wanted && s.read < s.written && s.err == nil:
		s.startRead()
	case len(s.in) >= chunk && !s.full:
		s.startWrite()
	}
}

func (s *Spool) startRead() {
	n, from := int(min(s.written-s.read, chunk)), s.read
	b := append(s.out[:0], make([]byte, n)...)
	s.out, s.at, s.wanted = nil, 0, false
	s.away(func() error {
		_, err := s.file.ReadAt(b, from)
		return err
	}, func(err error) {
		if s.err = err; err == nil {
			s.out, s.read = b, from+int64(n)
		}
	})
}

func (s *Spool) startWrite() {
	b, at := s.in, s.written
	s.in, s.spare, s.writing = s.spare[:0], nil, true
	s.away(func() error { return s.writeAt(b, at) }, func(err error) {
		if s.writing = false; err != nil {
			s.in, s.full = append(b, s.in...), true
			return
		}
		s.written, s.spare = at+int64(len(b)), b
	})
}

// away runs op in a goroutine, and then done on the loop.
func (s *Spool) away(op func() error, done func(error)) {
	s.busy = true
	go func() {
		err := op()
		s.post(func() {
			s.busy = false
			done(err)
			s.wanted = s.wanted && s.at == len(s.out) && s.read < s.written
			if s.work(); !s.closed {
				s.wake()
			}
		})
	}()
}

var errNoSpace = errors.New("the file may not grow")

// writeAt writes to the file, which it creates first.
func (s *Spool) writeAt(b []byte, at int64) error {
	if s.file == nil {
		f, err := os.CreateTemp("", "skein-body-")
		if err != nil {
			return err
		}
		s.file = f
		os.Remove(f.Name())
	}
	if growth := at + int64(len(b)) - s.size; growth > 0 {
		var fs unix.Statfs_t
		if s.size+growth > s.kind.each || unix.Fstatfs(int(s.file.Fd()), &fs) != nil || !s.kind.permits(growth, &fs) {
			return errNoSpace
		}
		s.size += growth
		s.kind.used.Add(growth)
	}
	_, err := s.file.WriteAt(b, at)
	return err
}
