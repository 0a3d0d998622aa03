package files

import (
	"bytes"
	"os"
	"path/filepath"
	"syscall"
	"unsafe" // unsafe: names as the kernel wants them, without a copy

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/config"
)

// Script is which program of a directory answers a path (RFC 3875 3.3). The zero value is ready, and is used again.
type Script struct {
	Name  []byte // the program's path below the root, with a slash before it; nil: there is none
	Info  []byte // what of the path follows it
	Moved []byte // there is none, but for this path: the same with a slash behind it

	plain Answer // scratch
	name  []byte
}

// Find looks for the program. Only a file that is there is one: PHP, asked for /picture.jpg/x.php, would else run the picture. Where the directory is not on
// this host, the path alone has to say it. here says that the servers are on this host. With near nothing is waited for, as elsewhere with cached.
func (s *Script) Find(f *config.FastCGI, path []byte, here bool, near *Near) error {
	if !s.begin(f, path) {
		return nil
	}
	r, err := (*root)(nil), error(nil)
	if near != nil {
		r, err = near.open(f.Root)
	} else {
		var own root
		if own, err = openRoot(f.Root, false); err == nil {
			r = &own
			defer r.close()
		}
	}
	if err == ErrNeedsDisk || err == ErrExhausted {
		return err
	}
	if err == nil && !here {
		var is entry
		if is, err = r.kindOf(s.join([]byte(f.Front), nil), near != nil); err == ErrNeedsDisk {
			return err
		}
		here = is == regular
	}
	if err != nil || !here {
		s.read(f)
		return nil
	}
	return s.look(r, f, near != nil)
}

// IsFront reports whether the script is the front controller, and the path does not name it.
func (s *Script) IsFront(f *config.FastCGI) bool {
	return string(s.Name) == f.Front && !bytes.HasPrefix(s.plain.path, s.Name)
}

// FindByPath decides by the path alone.
func (s *Script) FindByPath(f *config.FastCGI, path []byte) {
	if s.begin(f, path) {
		s.read(f)
	}
}

// begin takes in a path. It returns false for one with a name that begins with a dot: nothing of it is looked for.
func (s *Script) begin(f *config.FastCGI, path []byte) bool {
	s.Name, s.Info, s.Moved = nil, nil, nil
	if s.plain.locate(path, false) {
		return true
	}
	s.plain.path = s.plain.path[:0]
	s.front(f)
	return false
}

// join writes a name, with a slash before it.
func (s *Script) join(a, b []byte) []byte {
	s.name = append(append(s.name[:0], a...), b...)
	if len(s.name) == 0 {
		s.name = append(s.name, '/')
	}
	return s.name
}

// look finds the program on the disk.
func (s *Script) look(r *root, f *config.FastCGI, cached bool) error {
	path, ending := s.plain.path, f.Ending()
	for end := range ends(path, ending) {
		is, err := r.kindOf(path[:end], cached)
		if err != nil {
			return err
		}
		if is == regular {
			s.Name, s.Info = path[:end], path[end:]
			return nil
		}
	}
	slash := path[len(path)-1] == '/'
	if !slash {
		path = append(path, '/')
		s.plain.path = path
	}
	is, err := r.kindOf(s.join(path, []byte(f.Index)), cached)
	switch {
	case err != nil:
		return err
	case is != regular:
		s.front(f)
	case slash:
		s.Name = s.name
	default:
		s.Moved = appendURL(s.plain.value[:0], path)
		s.plain.value = s.Moved
	}
	return nil
}

// read finds the program by the path alone. A name with a dot before that of the program may be a file, and is passed over.
func (s *Script) read(f *config.FastCGI) {
	path := s.plain.path
	for end := range ends(path, f.Ending()) {
		if name := bytes.LastIndexByte(path[:end], '/'); bytes.IndexByte(path[:name], '.') < 0 {
			s.Name, s.Info = path[:end], path[end:]
			return
		}
		break
	}
	if len(path) == 1 && f.Front == "" {
		s.Name = s.join(path, []byte(f.Index))
		return
	}
	s.front(f)
}

// front has the program answer that is there for all other paths.
func (s *Script) front(f *config.FastCGI) {
	if f.Front != "" {
		s.Name = s.join([]byte(f.Front), nil)
	}
}

// ends yields where the segments of a path end that end so.
func ends(path []byte, ending string) func(func(int) bool) {
	return func(yield func(int) bool) {
		for at := 0; ; {
			i := bytes.Index(path[at:], []byte(ending))
			if i < 0 {
				return
			}
			at += i + len(ending)
			if (at == len(path) || path[at] == '/') && path[at-len(ending)-1] != '/' && !yield(at) {
				return
			}
		}
	}
}

// entry is what a name stands for.
type entry uint8

const (
	nothing entry = iota
	regular
	other
)

// kindOf says what there is under a name that begins with a slash. Links are followed wherever they lead, and who may read it is not asked: the server opens
// it, as it may.
func (r *root) kindOf(name []byte, cached bool) (entry, error) {
	below := unsafe.String(unsafe.SliceData(name[1:]), len(name)-1)
	switch {
	case below == "":
		return other, nil
	case r.fd < 0: // openat2 is not to be had
		info, err := os.Stat(filepath.Join(r.where, below))
		return kindBy(err == nil, err == nil && info.Mode().IsRegular()), nil
	}
	resolve := uint64(unix.RESOLVE_NO_MAGICLINKS)
	if cached {
		resolve |= unix.RESOLVE_NO_XDEV // what is mounted below may have to ask a server
	}
	fd, e := openAt(r.fd, below, unix.O_PATH, resolve, cached)
	switch {
	case cached && (e == syscall.EAGAIN || e == syscall.EXDEV):
		return nothing, ErrNeedsDisk
	case e == syscall.EMFILE || e == syscall.ENFILE:
		return nothing, ErrExhausted
	case e != 0:
		return nothing, nil
	}
	f := file{fd: fd, is: true}
	mode, e := f.look(cached)
	f.size = 0
	f.close()
	return kindBy(e == 0, mode&unix.S_IFMT == unix.S_IFREG), nil
}

func kindBy(is, file bool) entry {
	switch {
	case !is:
		return nothing
	case file:
		return regular
	}
	return other
}
