package document

import (
	"fmt"
	"strings"

	"github.com/skeinlb/skein/config"
)

// RolledBack is a change in a text that a rollback has taken back. A reload refuses such a text.
type RolledBack struct {
	Revision uint64 `json:"revision"`          // the rollback
	Undone   uint64 `json:"undone"`            // the revision that had the change
	Kind     string `json:"kind"`              // "add", "remove", "change"
	Object   string `json:"object"`            // as it is written
	Setting  string `json:"setting,omitempty"` // of a changed object
	File     string `json:"file,omitempty"`    // "": the place is not known, or it is the planned file
	Line     int    `json:"line,omitempty"`    // 0: a block at the top level is removed
}

// RolledBackOf describes a change of the revision undone, which another revision has rolled back.
func RolledBackOf(revision, undone uint64, r config.Repetition) RolledBack {
	return RolledBack{
		Revision: revision, Undone: undone, Kind: r.Kind.String(), Object: r.Object, Setting: r.Setting, File: r.Pos.File, Line: r.Pos.Line,
	}
}

// SameSetting reports whether r and other are one change, whichever revisions have had it.
func (r RolledBack) SameSetting(other RolledBack) bool {
	return r.Kind == other.Kind && r.Object == other.Object && r.Setting == other.Setting
}

// Describe returns the change with its place. file is the name of the planned file.
func (r RolledBack) Describe(file string) string {
	words := map[string]string{"add": "the new ", "remove": "the removal of ", "change": r.Setting + " of "}[r.Kind] + r.Object
	if r.File != "" {
		file = r.File
	}
	if r.Line == 0 {
		return words
	}
	return fmt.Sprintf("%s (%s:%d)", words, file, r.Line)
}

// RolledBackError returns the refusal of a reload of the planned file, or nil.
func (p *Plan) RolledBackError(file string) *Error {
	if len(p.RolledBack) == 0 {
		return nil
	}
	first := p.RolledBack[0]
	var changes []string
	for _, r := range p.RolledBack {
		if r.Revision == first.Revision {
			changes = append(changes, r.Describe(file))
		}
	}
	hint := fmt.Sprintf("revert or correct that in the file (`skein diff %d %d` shows it), or bring it back with `skein apply %s`", first.Revision, first.Undone, file)
	return Errorf(CodeConflict, hint, "it still has what revision %d has rolled back: %s", first.Revision, strings.Join(changes, "; "))
}
