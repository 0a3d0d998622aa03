package change

import (
	"fmt"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// undoNotes says whether the settings that a revision removes can be got back, and whether a
// rollback would restore more than the revision does.
func (s Step) undoNotes(cmd state.SetConfig) (notes []string) {
	before, after := s.Before, s.After
	if removed, _ := state.ChangedSettings(before, after); len(removed) > 0 {
		if before.KeepsReplaced() {
			notes = append(notes, fmt.Sprintf("`skein rollback %d` restores the runtime changes that this removes", before.Revision.Number))
		} else {
			notes = append(notes, fmt.Sprintf("the runtime changes that this removes are lost permanently, even after a rollback, "+
				"because the cluster is at level %d: first `skein cluster upgrade`, or `skein backup FILE`", before.Level()))
		}
	}
	if cmd.Undo != 0 || cmd.Replace || !before.KeepsReplaced() {
		return notes
	}
	for _, r := range slices.Backward(before.Revisions) {
		if string(r.Text) != string(cmd.Text) {
			continue
		}
		cmd.Undo = r.Number
		if back, err := before.Preview(cmd); err == nil {
			if _, more := state.DiffSettings(after, back); len(more) > 0 {
				notes = append(notes, fmt.Sprintf("this is the text of revision %d, without its runtime changes, such as %s: %s; `skein rollback %d` restores them too",
					r.Number, settingObject(more[0]), settingWords(s.shown(more[0])), r.Number))
			}
		}
		break
	}
	return notes
}

// PendingNote says that the current revision will be undone.
func PendingNote(c *document.Confirmation) string {
	if c.Watched {
		return fmt.Sprintf("revision %d is watched until %s UTC: if it causes errors, the cluster restores revision %d", c.Revision, c.Until.UTC().Format(time.TimeOnly), c.Back)
	}
	return fmt.Sprintf("revision %d is not confirmed: at %s UTC the cluster restores revision %d, unless it is confirmed",
		c.Revision, c.Until.UTC().Format(time.TimeOnly), c.Back)
}

// TrialNotes says what becomes of a revision that waits for its confirmation in v, if another one
// follows it.
func TrialNotes(v *state.View, basedOn uint64, onTrial bool) []string {
	switch {
	case v.Unconfirmed == nil || v.Unconfirmed.Revision != basedOn:
		return nil
	case onTrial && v.KeepsReplaced():
		return []string{fmt.Sprintf("revision %d was not confirmed either, so a rollback restores revision %d", basedOn, status.Confirmation(v).Back)}
	case onTrial:
		return []string{fmt.Sprintf("revision %d was not confirmed, and a rollback now restores its text", basedOn)}
	}
	return []string{fmt.Sprintf("revision %d was not confirmed, and will no longer be rolled back", basedOn)}
}

// CheckPendingUndo returns an error with CodeOutage if cmd would end the wait of a revision for
// its confirmation as a side effect. Its own text and a return to a stored one end it on purpose.
func CheckPendingUndo(v *state.View, cmd state.Command) error {
	c, ok := cmd.(state.SetConfig)
	u := v.Unconfirmed
	if !ok || u == nil || c.Undo > 0 || c.Confirm > 0 && (u.Watched || !c.Watch) {
		return nil
	}
	if u.OnlyStanding() && !c.Replace { // Only a revision that shuts somebody out is not watched then.
		return nil
	}
	isText := func(r state.ConfigRevision) bool { return string(r.Text) == string(c.Text) }
	if isText(v.Revision) || slices.ContainsFunc(v.Revisions, isText) {
		return nil
	}
	line := fmt.Sprintf("revision %d is not confirmed, and this would prevent its rollback", u.Revision)
	return &document.Error{
		Code: document.CodeOutage, Outages: []string{line}, Message: line + "; nothing was changed",
		Hint: "first `skein confirm` or `skein rollback`, or wait; " + phrase.ForceHint,
	}
}

// CheckCertificateRemoval refuses the removal of a certificate without which an unconfirmed
// revision could not be undone.
func CheckCertificateRemoval(v *state.View, certificate string) error {
	back, ok := v.Back()
	if v.Unconfirmed == nil || !ok {
		return nil
	}
	conf, _ := config.Parse("stored", back.Text)
	if conf == nil || !slices.ContainsFunc(conf.CertificateUses(), func(u config.CertificateUse) bool { return u.Certificate == certificate }) {
		return nil
	}
	return document.Errorf(document.CodeConflict, "first `skein confirm`", "revision %d is not confirmed, and the previous one uses certificate %q", v.Unconfirmed.Revision, certificate)
}
