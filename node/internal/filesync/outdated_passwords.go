package filesync

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/plaintext"
	"github.com/skeinlb/skein/internal/base/textlist"
	model "github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/node/nodefile"
	"github.com/skeinlb/skein/state"
)

// A password file counts line by line. If the cluster has moved on since this host has loaded its
// copy, an edit changes only the lines that it has touched. To refuse it instead would hold up an
// urgent removal.

// aheadCopy is the file that ran when an edit of this outdated copy was applied line by line.
type aheadCopy struct {
	Node, Path string
	HasRevoked bool // It has a line that the edit has removed or replaced, so it must not be copied.
}

// lineSums has the keyed sums of a password file's lines, in the order of loaded.Users.
type lineSums string

// lineSumBytes is the length of one. It has to tell a user's passwords apart, and no more.
const lineSumBytes = 12

func (s secret) lineSum(l plaintext.Login) string {
	return s.sum([]byte(l.Name + ":" + l.Hash))[:lineSumBytes]
}

func (s secret) lineSums(value []byte) lineSums {
	var all strings.Builder
	for _, l := range plaintext.Logins(value) {
		all.WriteString(s.lineSum(l))
	}
	return lineSums(all.String())
}

// loadedLines returns the sums of the copy that this host has loaded last, by user.
func (l loaded) loadedLines() map[string]string {
	all, users := map[string]string{}, l.Users.list()
	if len(l.Lines) == len(users)*lineSumBytes {
		for i, name := range users {
			all[name] = string(l.Lines[i*lineSumBytes:][:lineSumBytes])
		}
	}
	return all
}

// passwordFile returns the source if a userlist reads it. Another secret may look like such a file.
func (a *attempt) passwordFile() (_ secret, is bool) {
	s, isSecret := a.source.(secret)
	return s, isSecret && model.IsPasswordFile(a.view.Config, s.Name)
}

// isFromFiles reports whether a host's file has stored the cluster's version, and not a command.
func (a *attempt) isFromFiles(s secret) bool {
	have, _ := a.view.Secret(s.Name)
	return strings.HasPrefix(have.By, state.FilesAuthor)
}

// undoneValue returns what `secret rollback` has undone, or nil if that is not the last change.
func (a *attempt) undoneValue(s secret) []byte {
	have, _ := a.view.Secret(s.Name)
	if !a.view.IsReverted(have) {
		return nil
	}
	value, _ := s.keys.Open(state.SecretPurpose(s.Name), have.Replaced)
	return value
}

// valueToApply returns the file, or the cluster's version with the edit of an outdated copy.
func (a *attempt) valueToApply() []byte {
	s, isPasswordFile := a.passwordFile()
	edited := a.loaded.Sum != a.sum && !a.loaded.Change.lostIn(a.view)
	if !isPasswordFile || !edited || a.stored.sum == "" || a.loaded.Sum == a.stored.sum {
		return a.text
	}
	base, undone := a.loaded.loadedLines(), a.undoneValue(s)
	// An edit of the very copy that was rolled back is its correction, with all its good lines.
	if len(base) == 0 || undone != nil && s.sum(undone) == a.loaded.Sum {
		return a.text
	}
	inForce, own := plaintext.Logins(a.storedValue(s)), plaintext.Logins(a.text)
	hashes, listed := map[string]string{}, map[string]bool{}
	for _, l := range inForce {
		hashes[l.Name] = l.Hash
	}
	var merged []plaintext.Login
	for _, l := range own {
		listed[l.Name] = true
		if base[l.Name] == s.lineSum(l) {
			l.Hash = hashes[l.Name]
		}
		if l.Hash != "" {
			merged = append(merged, l)
		}
	}
	// The users of another host's file stay, but not those of `secret set`. Nor do those that only a
	// rollback has brought back, because this host may have removed them on purpose.
	ofOthers := plaintext.Logins(undone)
	if a.isFromFiles(s) {
		ofOthers = inForce
	}
	for _, name := range nodefile.LockedUsers(s.File) {
		listed[name] = true
	}
	for _, l := range ofOthers {
		if l.Hash = hashes[l.Name]; l.Hash != "" && !listed[l.Name] && base[l.Name] == "" {
			merged = append(merged, l)
		}
	}
	if slices.Equal(merged, own) {
		return a.text
	}
	return passwordText(merged)
}

func passwordText(logins []plaintext.Login) []byte {
	lines := []string{emptiedFile}
	if len(logins) > 0 {
		lines = nil
	}
	for _, l := range logins {
		lines = append(lines, l.Name+":"+l.Hash)
	}
	return []byte(strings.Join(lines, "\n"))
}

// outdatedLines describes how a password file differs from the cluster's version, or returns "".
func (a *attempt) outdatedLines() string {
	s, isPasswordFile := a.passwordFile()
	if !isPasswordFile {
		return ""
	}
	only := func(these, others []plaintext.Login, key func(plaintext.Login) string) (names []string) {
		known := map[string]bool{}
		for _, l := range others {
			known[key(l)] = true
		}
		for _, l := range these {
			if !known[key(l)] {
				names = append(names, l.Name)
			}
		}
		return names
	}
	inForce, own := plaintext.Logins(a.storedValue(s)), plaintext.Logins(a.text)
	var parts []string
	if names := only(own, inForce, func(l plaintext.Login) string { return l.Name + ":" + l.Hash }); names != nil {
		parts = append(parts, "its lines for "+textlist.Join(names, ", ", maxNamed)+" are outdated, and admit nobody")
	}
	if names := only(inForce, own, func(l plaintext.Login) string { return l.Name }); names != nil {
		parts = append(parts, "it lacks "+textlist.Join(names, ", ", maxNamed))
	}
	return strings.Join(parts, ", and ")
}

// passwordAdvice is the next step for a password file that differs, or "".
func (a *attempt) passwordAdvice() string {
	if a.differingLines == nil {
		a.differingLines = new(a.outdatedLines())
	}
	lines, self, path := *a.differingLines, a.opts.Node.Get().Name, a.result.Path
	switch from := a.loaded.Ahead; {
	case lines == "":
		return ""
	case a.loaded.Origin.Node != "" || from.Node == "":
		return lines + "; " + a.copyHint()
	case from.HasRevoked:
		return fmt.Sprintf("%s: correct those lines as in %s:%s, then copy %s:%s to the other hosts", lines, from.Node, from.Path, self, path)
	default:
		return fmt.Sprintf("%s: copy %s:%s to %s:%s, then repeat your edit", lines, from.Node, from.Path, self, path)
	}
}

// noteMerge follows an edit that was applied line by line. now is the view with its result.
func (a *attempt) noteMerge(now *state.View) {
	if from := a.loaded.Origin; from.Node != "" {
		a.loaded.Ahead.Node, a.loaded.Ahead.Path = from.Node, cmp.Or(from.Path, a.result.Path)
	}
	s, _ := a.passwordFile()
	before := a.loaded.loadedLines()
	for _, l := range plaintext.Logins(a.text) {
		if before[l.Name] == s.lineSum(l) {
			delete(before, l.Name)
		}
	}
	a.loaded.Ahead.HasRevoked = a.loaded.Ahead.HasRevoked || len(before) > 0
	a.view, a.loaded.Origin, a.differingLines = now, origin{}, nil
	if advice := a.passwordAdvice(); advice != "" {
		a.result.Warnings = append(a.result.Warnings, document.Diagnostics(config.Diagnostics{{
			Severity: config.Warning, Pos: config.Pos{File: a.result.Path},
			Summary: "this is an edit of an outdated copy, so only the edited lines are applied", Hint: advice,
		}})...)
	}
}
