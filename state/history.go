package state

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/subject"
)

// What is kept of former changes.
const (
	mostHistory   = 500     // changes of any kind
	mostRevisions = 50      // former configurations, as long as their texts take no more than
	mostTexts     = MaxText // bytes together; the one before the present one is always kept
)

// historyLevel is from which level of the cluster on changes are kept: members that know less would make another state of it.
const historyLevel = 3

// Past is a change of what the cluster wants that somebody has made, for people.
type Past struct {
	Index    uint64    // of the command
	At       time.Time `json:",omitzero"` // by the proposer's clock
	By       string    `json:",omitempty"`
	What     string
	Why      string `json:",omitempty"`
	Revision uint64 `json:",omitempty"` // of the configuration, if it is about that

	Map    MapChange    `json:",omitzero"` // from level 7 on
	Access AccessChange `json:",omitzero"` // from level 11 on; read it with AccessChange

	// About is set from EntryLevel on, where What does not name all that the change concerns.
	About subject.Set `json:",omitempty"`
}

// Unconfirmed says that a revision is taken back unless somebody confirms it: who has cut himself off with it cannot.
type Unconfirmed struct {
	Revision uint64
	Until    uint64 // log time in milliseconds
	Within   time.Duration

	Back uint64 `json:",omitempty"` // the last confirmed revision; 0: the one before Revision

	Watched   bool `json:",omitempty"` // See SetConfig.Watch.
	MustJudge bool `json:",omitempty"`
	Accepted  bool `json:",omitempty"`
	Standing  bool `json:",omitempty"` // See SetConfig.StandingWatch.
	Inherited bool `json:",omitempty"` // The standing watch continues a trial that a command has asked for.
}

// OnlyStanding reports whether no command has asked for this trial.
func (u *Unconfirmed) OnlyStanding() bool { return u.Standing && !u.Inherited }

// EndsStandingWatch reports whether c is judged without the revisions under a standing watch. A
// command's own watch counts new refusals, and those of the earlier revisions may be meant. The
// running text is never judged alone, because a rollback would then restore that same text.
func (v *View) EndsStandingWatch(c SetConfig) bool {
	u := v.Unconfirmed
	return !c.StandingWatch && u != nil && u.OnlyStanding() && string(c.Text) != string(v.Revision.Text)
}

// watchLevel is the level from which a revision can be watched.
const watchLevel = 6

// outcomesLevel is the level of SetConfig.MustJudge and of bans.
const outcomesLevel = 7

// Confirm keeps a revision that would be taken back.
type Confirm struct {
	Revision uint64
	By       string
	At       time.Time
}

func (Confirm) isCommand() {}

// MaxConfirm bounds how long a revision may wait to be confirmed.
const MaxConfirm = 24 * time.Hour

// Remembers reports whether all members know who has changed something.
func (v *View) Remembers() bool { return v.Level() >= historyLevel }

// remember keeps what cmd has changed, if somebody has asked for it, and the configuration that it has replaced. before is the state that cmd found.
func (v *View) remember(before *View, cmd Command) {
	if !v.Remembers() {
		return
	}
	a, annotated := cmd.(Annotated)
	cmd = withoutAnnotation(cmd)
	p := a.complete(declarationOf(cmd).pastOf(transition{before: before, after: v, annotated: annotated}, cmd))
	if p.What == "" {
		return
	}
	if v.Level() < accessChangeLevel {
		p.Access = AccessChange{}
	}
	p.Index, p.At = v.Index, p.At.UTC()
	v.History = appendMost(v.History, p, mostHistory)
	if _, is := cmd.(SetConfig); is && before.Revision.Number > 0 {
		v.Revisions = keepRevisions(v.Revisions, before.Revision, v.backNumber())
	}
}

func serverWords(c SetServer) string {
	switch {
	case c.State != "" && c.Weight != nil:
		return fmt.Sprintf("%s, %s", c.State, weightWords(*c.Weight))
	case c.State != "":
		return string(c.State)
	case c.Weight != nil:
		return weightWords(*c.Weight)
	}
	return "as it was"
}

func weightWords(w int) string {
	if w < 0 {
		return "weight as in the configuration"
	}
	return fmt.Sprintf("weight %d", w)
}

// listWords describes a change of a list. With named, it names up to three networks of each part instead of counting them.
func listWords(c SetList, named bool) string {
	var parts []string
	if c.List == config.Bans { // No configuration has any.
		c.Clear, c.Remove = nil, c.Clear
	}
	if c.ClearAll {
		parts = append(parts, "all as in the configuration")
	}
	for _, part := range []struct {
		what     string
		networks []netip.Prefix
	}{{"as in the configuration", c.Clear}, {"added", c.Add}, {"removed", c.Remove}} {
		switch n := len(part.networks); {
		case n == 0:
		case named && n <= 3:
			text := ""
			for _, p := range part.networks {
				text += p.String() + " "
			}
			parts = append(parts, text+part.what)
		default:
			parts = append(parts, fmt.Sprintf("%d %s", n, part.what))
		}
	}
	if !c.Until.IsZero() {
		parts = append(parts, "until "+c.Until.UTC().Format(time.DateTime)+" UTC")
	}
	return "list " + c.List + ": " + strings.Join(parts, ", ")
}

func appendMost[T any](all []T, one T, most int) []T {
	all = append(all[:len(all):len(all)], one)
	return all[max(0, len(all)-most):]
}

// settingSize is about what a setting takes in a snapshot, in bytes.
const settingSize = 128

// keepRevisions puts r behind former ones, of which the oldest go when there are too many, or too much text. Those from
// the number needed on stay.
func keepRevisions(all []ConfigRevision, r ConfigRevision, needed uint64) []ConfigRevision {
	all = appendMost(all, r, mostRevisions)
	size := 0
	for i := len(all) - 1; i >= 0; i-- {
		size += len(all[i].Text) + settingSize*(len(all[i].Removed)+len(all[i].Added)+len(all[i].Overwritten))
		if size > mostTexts && all[i].Number < needed {
			return all[i+1:]
		}
	}
	return all
}

// LastChange is the index of the newest entry of the history; 0: there is none.
func (v *View) LastChange() uint64 {
	if len(v.History) == 0 {
		return 0
	}
	return v.History[len(v.History)-1].Index
}

// FormerRevision returns a configuration that was in force, or is.
func (v *View) FormerRevision(number uint64) (ConfigRevision, bool) {
	if number == v.Revision.Number && number > 0 {
		return v.Revision, true
	}
	for _, r := range v.Revisions {
		if r.Number == number {
			return r, true
		}
	}
	return ConfigRevision{}, false
}

// Back is the configuration that an undo restores: the one before the present one, or, while that waits for its
// confirmation, the last confirmed one.
func (v *View) Back() (ConfigRevision, bool) { return v.FormerRevision(v.backNumber()) }

func (v *View) backNumber() uint64 {
	if v.Unconfirmed != nil && v.Unconfirmed.Back != 0 {
		return v.Unconfirmed.Back
	}
	return max(v.Revision.Number, 1) - 1
}

// await notes that the revision that was just set is to be confirmed.
func (v *View) await(before *View, c SetConfig, now uint64) Result {
	v.Unconfirmed = nil
	switch {
	case c.Confirm == 0:
	case c.Confirm < 0 || c.Confirm > MaxConfirm:
		return refuse(Invalid, "a revision can wait at most %v for its confirmation, not %v", MaxConfirm, c.Confirm)
	case c.BasedOn == 0:
		return refuse(Invalid, "this is the first configuration, so there is no previous one to restore")
	default:
		v.Unconfirmed = &Unconfirmed{Revision: v.Revision.Number, Until: now + uint64(c.Confirm.Milliseconds()), Within: c.Confirm}
		v.Unconfirmed.Watched, v.Unconfirmed.Accepted, v.Unconfirmed.MustJudge = c.Watch, c.Accepted, c.MustJudge
		v.Unconfirmed.Standing = c.StandingWatch
		if v.KeepsReplaced() && before.Unconfirmed != nil && !before.EndsStandingWatch(c) {
			v.Unconfirmed.Back = before.backNumber()
			v.Unconfirmed.Inherited = c.StandingWatch && !before.Unconfirmed.OnlyStanding()
			// A standing watch refuses no change. The oldest of too many revisions counts as good instead.
			if c.StandingWatch && c.BasedOn-v.Unconfirmed.Back >= maxUnconfirmed {
				v.Unconfirmed.Back++
			}
			if c.BasedOn-v.Unconfirmed.Back >= maxUnconfirmed {
				return refuse(Invalid, "%d revisions in a row are not confirmed; first `skein confirm` or `skein rollback`", maxUnconfirmed)
			}
		}
	}
	return Result{}
}

func (v *View) confirm(c Confirm) Result {
	if v.Unconfirmed == nil || v.Unconfirmed.Revision != c.Revision {
		return refuse(Invalid, "revision %d does not need a confirmation; the configuration is at revision %d", c.Revision, v.Revision.Number)
	}
	v.Unconfirmed = nil
	return Result{}
}
