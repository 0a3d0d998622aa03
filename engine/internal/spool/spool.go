// Package spool is a queue of bytes that overflows into a temporary file.
//
// It lets a body wait for a slow peer without occupying the other one. A Spool belongs to one event
// loop and never blocks it: goroutines read and write the file. When the file cannot grow, the
// queue loses nothing. It takes more at the pace of its reader, so the writer's peer sees no pause.
package spool

// chunk is how much is collected in memory before it is written, and how much is read at once.
const chunk = 128 << 10

// Spool is the queue. Its bytes are, in order: out[at:], the stored chunks, the chunk that is being
// written, and in.
type Spool struct {
	// Immutable.
	post func(func())
	wake func()

	// Owned by the loop.
	out, in, spare []byte
	at             int
	stored         []int64 // the offsets of the chunks in the file, the oldest first
	free           []int64 // the offsets of chunks that have been read
	length         int64   // of the queue
	busy           bool    // A goroutine has the file.
	writing        bool
	wanted         bool // The reader waits for the file.
	full           bool // A write has failed, and the reader has not made room since.
	closed         bool
	err            error

	// Owned by the goroutine while busy is set.
	file file
}

// New returns an empty spool. post runs a function on the loop,
// from any goroutine. wake is called on the loop when Room or Next may have more.
func New(kind *Kind, post func(func()), wake func()) *Spool {
	return &Spool{file: file{kind: kind}, post: post, wake: wake}
}

// Len returns the number of bytes in the queue.
func (s *Spool) Len() int64 { return s.length }

// Room returns how many bytes Write should get now.
func (s *Spool) Room() int { return max(0, chunk-len(s.in)) }

// Full reports that there will be no Room until a part of the queue has been read.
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
		if len(s.stored) > 0 || s.writing {
			s.wanted = true
			s.work()
			return nil
		}
		s.out, s.in, s.at = s.in, s.out[:0], 0
		s.full = false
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
		s.busy = true
		if s.file.os != nil {
			go s.file.close() // Freeing a large file takes time.
		}
	case s.wanted && len(s.stored) > 0 && s.err == nil:
		s.startRead()
	case len(s.in) >= chunk && !s.full:
		s.startWrite()
	}
}

func (s *Spool) startRead() {
	b, from := append(s.out[:0], make([]byte, chunk)...), s.stored[0]
	s.out, s.at, s.wanted = nil, 0, false
	s.away(func() error {
		_, err := s.file.os.ReadAt(b, from)
		return err
	}, func(err error) {
		s.err = err
		if err == nil {
			s.out, s.stored = b, s.stored[1:]
			s.free, s.full = append(s.free, from), false
		}
	})
}

// startWrite stores a chunk. The file grows only if it has no free one, so its size is the most
// that has waited at one time, however long the body is.
func (s *Spool) startWrite() {
	b, at, reused := s.in[:chunk], s.file.size, len(s.free) > 0
	if reused {
		at = s.free[0]
	}
	s.in, s.spare, s.writing = append(s.spare[:0], s.in[chunk:]...), nil, true
	s.away(func() error { return s.file.writeAt(b, at) }, func(err error) {
		s.writing = false
		if err != nil {
			s.in, s.spare, s.full = append(b, s.in...), s.in, true
			return
		}
		if reused {
			s.free = s.free[1:]
		}
		s.stored, s.spare = append(s.stored, at), b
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
			s.wanted = s.wanted && s.at == len(s.out) && len(s.stored) > 0
			if s.work(); !s.closed {
				s.wake()
			}
		})
	}()
}
