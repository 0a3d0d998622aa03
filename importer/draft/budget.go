package draft

import "fmt"

// Bounds of what the files of one import may become by includes and variables. A few lines that
// each use the one before twice would otherwise fill any memory.
const (
	maxExpandedBytes = 32 << 20
	bytesPerInclude  = 256 // An empty file takes time too.

	// MaxValue bounds the value of one variable.
	MaxValue = 64 << 10
	// MaxNesting bounds blocks within blocks, and files within files.
	MaxNesting = 64
)

// Budget counts what includes and variables add to the files. After a refusal it permits nothing
// more, so the readers end quickly, and the import returns Err. The zero value is ready.
type Budget struct {
	spent int
	err   error
}

// Err returns the first refusal, or nil.
func (b *Budget) Err() error { return b.err }

// Refuse ends the import, unless it is ended already.
func (b *Budget) Refuse(at Place, why string) {
	if b.err == nil {
		b.err = fmt.Errorf("%s:%d: %s", at.File, at.Line, why)
	}
}

// Expand reports whether a variable with so many bytes may be put into its place.
func (b *Budget) Expand(at Place, bytes int) bool {
	if bytes > MaxValue {
		b.Refuse(at, fmt.Sprintf("a variable grows to more than %d KiB; check the variables that use each other", MaxValue>>10))
	}
	return b.spend(at, bytes)
}

// Include reports whether a file with so many bytes may be included.
func (b *Budget) Include(at Place, bytes int) bool { return b.spend(at, bytes+bytesPerInclude) }

// Nest reports whether a block or a file may begin within so many others.
func (b *Budget) Nest(at Place, depth int) bool {
	if depth >= MaxNesting {
		b.Refuse(at, fmt.Sprintf("more than %d blocks or files are nested; check the braces before this line", MaxNesting))
	}
	return b.err == nil
}

func (b *Budget) spend(at Place, bytes int) bool {
	if b.spent += bytes; b.spent > maxExpandedBytes {
		b.Refuse(at, fmt.Sprintf("includes and variables add more than %d MiB to the files; include large files in fewer places", maxExpandedBytes>>20))
	}
	return b.err == nil
}
