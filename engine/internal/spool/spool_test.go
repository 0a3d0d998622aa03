package spool

import (
	"bytes"
	"math/rand/v2"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// A writer and a reader take random turns. The reader gets exactly what was written, whether the
// file may grow freely, has a low limit, or cannot be created.
func TestBytesLeaveInTheOrderInWhichTheyCame(t *testing.T) {
	body := make([]byte, 3<<20)
	rand.NewChaCha8([32]byte{}).Read(body)
	for seed := range 30 {
		dir := t.TempDir()
		if t.Setenv("TMPDIR", dir); seed%5 == 4 {
			t.Setenv("TMPDIR", dir+"/missing")
		}
		rng, mailbox, limit := rand.New(rand.NewPCG(uint64(seed), 0)), make(chan func(), 1), []int64{1 << 30, 300 << 10}[seed%2]
		s := New(&Kind{each: limit, share: 2, inMemory: limit}, func(f func()) { mailbox <- f }, func() {})
		var got []byte
		longest := int64(0)
		for left := body; len(got) < len(body); {
			switch turn := rng.IntN(10); {
			case turn < 5:
				n := min(len(left), s.Room(), rng.IntN(70_000))
				s.Write(left[:n])
				left = left[n:]
			case turn < 7 && (seed%3 > 0 || len(left) == 0 || s.Full()):
				got = append(got, s.Next(rng.IntN(70_000))...)
			case s.busy:
				(<-mailbox)()
			}
			longest = max(longest, s.Len())
		}
		if !bytes.Equal(got, body) || s.Len() != 0 || s.Err() != nil {
			t.Fatalf("seed %d: the body has changed; %d bytes are left, error %v", seed, s.Len(), s.Err())
		}
		if longest > limit+4*chunk || seed%30 == 0 && longest != int64(len(body)) {
			t.Errorf("seed %d: the queue had up to %d bytes with a limit of %d", seed, longest, limit)
		}
		if s.Close(); s.writing {
			(<-mailbox)()
		}
		if names, _ := os.ReadDir(dir); len(names) > 0 {
			t.Errorf("seed %d: %s is left", seed, names[0].Name())
		}
	}
}

func TestResponsesLeaveRoomForUploadsAndTakeLittleMemory(t *testing.T) {
	for _, c := range []struct {
		kind *Kind
		fs   unix.Statfs_t
		most int64
	}{
		{Uploads, unix.Statfs_t{Type: unix.TMPFS_MAGIC}, 512 << 20},
		{Responses, unix.Statfs_t{Type: unix.EXT4_SUPER_MAGIC}, 256 << 20},
		{Responses, unix.Statfs_t{Type: unix.TMPFS_MAGIC}, 64 << 20},
	} {
		c.fs.Bavail, c.fs.Bsize = 1<<20, 1<<10
		if !c.kind.permits(c.most, &c.fs) || c.kind.permits(c.most+1, &c.fs) {
			t.Errorf("the bound for 1 GiB of type %#x is not %d MiB", c.fs.Type, c.most>>20)
		}
	}
}

// A server gives up on a connection that takes nothing for a minute, and a slow client needs longer
// than that for a whole file.
func TestAFullSpoolTakesMoreAtThePaceOfItsReader(t *testing.T) {
	mailbox, kind := make(chan func(), 1), NewKind(8*chunk, 2, 8*chunk)
	s := New(kind, func(f func()) { mailbox <- f }, func() {})
	defer s.Close()
	settle := func() {
		for s.busy {
			(<-mailbox)()
		}
	}
	for round := range 20 {
		for !s.Full() {
			s.Write(make([]byte, s.Room()))
			settle()
		}
		for len(s.Next(chunk)) == 0 {
			settle()
		}
		if s.Room() == 0 || kind.used.Load() != 8*chunk {
			t.Fatalf("after chunk %d: room for %d bytes, and a file of %d", round, s.Room(), kind.used.Load())
		}
	}
}

func TestFilesGoToADiskUnlessTheOperatorHasChosen(t *testing.T) {
	const memory, disk = "/dev/shm", "."
	if !isTmpfs(memory) || isTmpfs(disk) || unix.Access(disk, unix.W_OK) != nil {
		t.Skip("needs a tmpfs, and a writable checkout on a disk")
	}
	for _, c := range []struct{ chosen, usual, other, want string }{
		{"", memory, disk, disk},
		{"", "..", disk, ".."},
		{"", memory, "missing", memory},
		{"", memory, memory + "/.", memory},
		{"/own", memory, disk, "/own"},
	} {
		t.Setenv("TMPDIR", c.chosen)
		if got := directory(c.usual, c.other); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestAFailedWriteTakesNoneOfTheSharedSpace(t *testing.T) {
	readOnly, err := os.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer readOnly.Close()
	f := file{kind: NewKind(1<<20, 1, 1<<20), os: readOnly}
	if err := f.writeAt([]byte("body"), 0); err == nil || f.kind.used.Load() != 0 {
		t.Errorf("got %v, and %d bytes in use", err, f.kind.used.Load())
	}
}
