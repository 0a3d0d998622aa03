package filesync

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/proto/certkind"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// attempt carries out the rule for one file, against one view.
type attempt struct {
	*file
	opts        *Options
	view        *state.View
	peers       *peers
	asked       bool            // An operator has asked, so a survivor may take over.
	unavailable *document.Error // The cluster has just failed to take another file.
	request     Request

	loaded loaded
	result document.FileResult
}

// settle decides on the file, and fills in the result.
func (a *attempt) settle(ctx context.Context, on occasion) {
	r := &a.result
	a.acceptEmptied(ctx)
	news := !a.compared || a.comparedAt != a.view.LastChange()
	if news {
		a.stored, a.compared, a.comparedAt = a.compare(a.view, a.content), true, a.view.LastChange()
		a.differingLines = nil
	}
	if warning := a.unusedAndExpired(); warning != nil {
		r.State, r.Warnings = document.FileSame, document.Diagnostics(warning)
		return
	}
	if errors.Is(a.readError, fs.ErrNotExist) && a.stored.sum != "" && !a.needsReload() {
		r.State = document.FileAbsent // Certbot runs on one host.
		return
	}
	// Refusing an exposed file that is in use would not hide it, and would keep the users that it has
	// removed.
	tolerated := a.exposed && a.loaded.Sum != "" && a.stored.sum != ""
	if a.readError != nil && !tolerated {
		r.State, r.Error = document.FileRefused, asAPIError(a.readError, r.Path)
		return
	}
	if a.exposed {
		r.Exposed = a.readError.Error()
	}
	a.findOrigin(ctx, news || a.asked)
	verdict := a.decide(ctx, on)
	switch {
	case verdict == load:
		a.load(a.view, a.stored)
	case verdict != apply:
	case a.servedLocally(a.loaded.Local) && a.opts.Overlay.Alone().Get() && !a.asked:
	case a.refusal == nil || passing(a.refusal) || a.early || news || a.asked:
		a.apply(ctx)
	}
	switch {
	case a.refusal != nil:
		r.State, r.Error = document.FileRefused, a.refusal
	case verdict == apply:
		r.State = document.FileApplied
	case a.sum == a.stored.sum:
		r.State = document.FileSame
	case a.stored.older || a.stored.truncated:
		r.State = document.FileOlder
	default:
		r.State, r.Hint, r.Kept = document.FileDiffers, a.advice(), a.kept()
	}
}

// decide adds to the rule what lasts beyond one reading.
func (a *attempt) decide(ctx context.Context, on occasion) verdict {
	if !a.needsReload() {
		on = onReload
	}
	file := a.loaded.noveltyOf(a.sum, a.view)
	verdict := decide(on, a.sum, file, a.stored)
	if verdict == load && a.endsRollback(file) {
		if on == onReload {
			return apply
		}
		a.loaded.Reverted = a.stored.index // The next reload finds the file unchanged.
	}
	if a.loaded.Sum == a.sum && a.loaded.Text == "" && a.needsReload() {
		a.loaded.Text = string(a.text) // Version 0.6.0 has stored only the sum.
	}
	if verdict == postpone {
		if file == firstReading {
			a.load(a.view, a.stored)
		}
		a.loaded.Pending = pending{a.sum, a.stored.index}
	}
	if a.loaded.Pending != (pending{a.sum, a.stored.index}) {
		a.loaded.Pending = pending{}
	}
	agreed := a.loaded.Pending.Sum != "" && a.peers.allPending(ctx, a.result.Object, a.sum)
	if agreed || a.sum == a.stored.sum && len(a.leftovers()) > 0 {
		return apply
	}
	return verdict
}

// endsRollback reports whether the operator has reverted this file to the running text after a
// rollback. Its reload then makes a revision, because only that ends the rollback for all hosts. An
// unconfirmed revision must keep its trial.
func (a *attempt) endsRollback(file novelty) bool {
	reverted := file == changed || a.loaded.RolledBack.Sum != "" || a.loaded.Reverted == a.stored.index
	return a.needsReload() && a.sum == a.stored.sum && reverted && a.view.Unconfirmed == nil && len(a.view.OpenRollbacks()) > 0
}

// leftovers returns the key types of the chains that the file replaces beside that of its own type.
func (a *attempt) leftovers() []string {
	if s, is := a.source.(certificate); is {
		return s.leftovers(a.view, a.content, a.loaded.Sum)
	}
	return nil
}

// tooEarly refuses a certificate that is not valid yet, if it replaces a chain of another key type.
// That chain has to be served until then, and loading the file would forget that it has to go.
func (a *attempt) tooEarly() *document.Error {
	s, is := a.source.(certificate)
	if !is || certkind.IsPostQuantum(a.pair.Algorithm) {
		return nil
	}
	have, _ := a.view.Certificate(s.Name)
	isReplaced := func(p state.CertificatePair) bool {
		return p.Algorithm != a.pair.Algorithm && state.Fingerprint(p.Chain) == a.loaded.Sum && !expired(p.Chain)
	}
	info, _ := cert.InfoOf(a.pair.Chain) // read has parsed it.
	if !time.Now().Before(info.NotBefore) || !slices.ContainsFunc(have.Pairs, isReplaced) {
		return nil
	}
	return document.Errorf(document.CodeConflict, "skein applies it at that time, and serves the present certificate until then",
		"it has another type of key, and is not valid before %s", info.NotBefore.UTC().Format("2006-01-02 at 15:04 MST"))
}

// load remembers the file as loaded. cluster is its comparison with v.
func (a *attempt) load(v *state.View, cluster stored) {
	a.refusal = nil
	if a.needsReload() && a.loaded.Sum != a.sum {
		a.loaded.Text = string(a.text)
	}
	a.loaded.Sum, a.loaded.Pending, a.loaded.Change = a.sum, pending{}, change{}
	if cluster.sum == a.sum {
		a.loaded.Change, a.loaded.Drift, a.loaded.RolledBack = changeAt(v, cluster.index), nil, refused{}
		a.loaded.Ahead = aheadCopy{}
	}
}

func (a *attempt) apply(ctx context.Context) {
	tooEarly := a.tooEarly()
	a.early = tooEarly != nil
	a.refusal = cmp.Or(tooEarly, a.objection(ctx), a.unavailable)
	value := a.valueToApply()
	if a.refusal == nil {
		if err := a.submit(ctx, value); err != nil {
			a.refusal = asAPIError(err, a.result.Path)
			if errors.Is(err, errRolledBack) {
				a.loaded.RolledBack = refused{a.sum, a.stored.index}
			}
			a.keepLocally(value)
		}
	}
	if a.refusal == nil {
		now := a.opts.Views.Get()
		a.load(now, a.compare(now, a.content))
		if !bytes.Equal(value, a.text) {
			a.noteMerge(now)
		}
		return
	}
	if a.refusal.Code == document.CodeOutage {
		a.refusal.Hint = "fix the file, or to apply it anyway: " + a.result.Command + " --yes"
	}
	if !passing(a.refusal) && a.loaded.Pending.Sum != "" {
		// The agreement is used up. A first reading becomes a change, so that a reload tries it again.
		a.loaded.Pending = pending{}
		if a.loaded.Sum == a.sum && a.loaded.Change.Index == 0 {
			a.loaded = loaded{Sum: a.stored.sum, Drift: a.loaded.Drift, RolledBack: a.loaded.RolledBack}
		}
	}
}

func (a *attempt) submit(ctx context.Context, value []byte) error {
	if a.asked && !a.needsReload() { // For a configuration the API does that, after its checks.
		a.opts.TakeOver(ctx)
	}
	asked := a.request
	if a.sum == a.stored.sum { // A trial could only undo the end of a rollback.
		asked.WatchSeconds, asked.ConfirmSeconds, asked.MustJudge = 0, 0, false
	}
	c := a.content
	c.text = value
	if err := a.send(ctx, a.opts.API, a.view, c, asked, &a.result); err != nil {
		return err
	}
	for _, algorithm := range a.leftovers() {
		if _, err := a.opts.API.RemoveCertificate(ctx, a.source.(certificate).Name, algorithm); err != nil {
			return err
		}
	}
	return nil
}

// objection refuses a configuration that would take back another host's change. The plan finds a
// rolled-back change.
func (a *attempt) objection(ctx context.Context) *document.Error {
	a.conflicts = false
	if !a.needsReload() || a.view.Config == nil || a.sum == a.stored.sum {
		return nil
	}
	if a.missedCorrection() {
		return document.Errorf(document.CodeConflict, a.copyHint()+", or apply it anyway with `"+a.result.Command+"`",
			"it was refused for a rolled-back change, and still has it")
	}
	// A copy whose text has just been rolled back lacks nothing that runs.
	_, undone := a.view.HadText([]byte(a.loaded.Text))
	outdated := a.loaded.Sum != a.stored.sum && (a.loaded.Origin.Node != "" || isOfCommand(a.view)) && !undone &&
		!a.loaded.Change.aheadOf(a.view, a.opts.Node.Get().Name)
	merged := a.runsMergedText(ctx)
	if !outdated && !merged || a.loaded.Text == "" {
		return nil
	}
	base, _ := a.opts.Parses.Stored([]byte(a.loaded.Text))
	next, _ := a.opts.Parses.Stored(a.text)
	if base == nil || next == nil {
		return nil
	}
	if merged {
		if objection := a.mergedObjection(ctx, base, next); objection != nil || !outdated {
			return objection
		}
	}
	// If the loaded text was rolled back before the command, only that command's changes count. The
	// plan finds the rolled-back ones.
	if r, stored := a.view.StandingAt(a.loaded.Change.Index); stored && a.loaded.Origin.Node == "" {
		standing, _ := a.opts.Parses.Stored(r.Text)
		base = cmp.Or(standing, base)
	}
	lost := firstReverted(a.view.Written(), base, next)
	if lost == "" {
		return nil
	}
	if refusal := a.rolledBackRefusal(ctx); refusal != nil {
		return refusal
	}
	a.conflicts = a.loaded.Origin.Node != ""
	return document.Errorf(document.CodeConflict, a.copyHint()+", reload, then repeat your edit",
		"it is an edit of an outdated copy, and would undo what revision %d has for %s", a.view.Revision.Number, lost)
}

// rolledBackRefusal returns the refusal of a rolled-back change, or nil. It is preferred to others,
// because it names the revision and the line.
func (a *attempt) rolledBackRefusal(ctx context.Context) *document.Error {
	if len(a.view.OpenRollbacks()) == 0 {
		return nil
	}
	plan, err := a.opts.API.Plan(ctx, document.PlanRequest{File: a.result.Path, Text: string(a.text)})
	if err != nil || plan.RolledBack == nil {
		return nil
	}
	a.loaded.RolledBack = refused{a.sum, a.stored.index}
	return plan.RolledBackError(a.result.Path)
}

// isOfCommand reports whether `skein apply` or a restore has brought the running text. A host's file
// is outdated by that as it is by the file of another host.
func isOfCommand(v *state.View) bool {
	kind := v.KindOf(v.SourceOfText())
	return kind == state.ByApply || kind == state.ByRestore
}

// missedCorrection reports whether the file still has the rolled-back change for which it was
// refused, and another host's file has run since. That ends the rollback, so the plan no longer
// finds the change.
func (a *attempt) missedCorrection() bool {
	v, last := a.view, a.loaded.RolledBack
	revisions := append(slices.Clone(v.Revisions), v.Revision)
	corrects := func(r state.ConfigRevision) bool { return r.Index > last.Index && v.KindOf(r) == state.ByReload }
	if last.Sum == "" || !slices.ContainsFunc(revisions, corrects) {
		return false
	}
	if last.Sum == a.sum {
		return true
	}
	for _, r := range slices.Backward(revisions) {
		if undone, ok := v.FormerRevision(r.Number - 1); ok && r.Index <= last.Index && v.KindOf(r).IsRollback() {
			bad, _ := a.opts.Parses.Stored(undone.Text)
			good, _ := a.opts.Parses.Stored(r.Text)
			next, _ := a.opts.Parses.Stored(a.text)
			return bad != nil && good != nil && next != nil &&
				len(config.Repeated(good, bad, next, slices.Values([]*config.Config{v.Written()}))) > 0
		}
	}
	return false
}

// findOrigin keeps track of the host whose file runs, while that is not this one.
func (a *attempt) findOrigin(ctx context.Context, now bool) {
	if a.sum == a.stored.sum || a.stored.sum == "" {
		return
	}
	if a.loaded.Origin.Sum != a.stored.sum {
		a.loaded.Origin = origin{Sum: a.stored.sum}
		// The author may have died before its next report.
		if node, ok := strings.CutPrefix(a.view.Revision.Author, state.FilesAuthor); ok && a.needsReload() {
			a.loaded.Origin.Node = node
		}
	}
	if now {
		a.eagerUntil = time.Now().Add(retryEvery)
	}
	if time.Now().Before(a.eagerUntil) || time.Since(a.originAt) > originEvery {
		a.loaded.Origin, a.originAt = a.peers.originOf(ctx, a.result.Object, a.loaded.Origin), time.Now()
		a.originDown = a.peers.isDown(ctx, a.loaded.Origin.Node)
	}
}

// advice is the next step for a file that differs. It never is to apply an outdated one.
func (a *attempt) advice() string {
	switch {
	case a.loaded.Sum == a.stored.sum && a.sum != a.loaded.Sum:
		return "it was edited, and `skein reload` on " + a.opts.Node.Get().Name + " applies it"
	case a.loaded.Pending.Sum != "":
		return "it is applied once every balancer has started with it. Until then " + a.copyHint()
	}
	return cmp.Or(a.passwordAdvice(), a.copyHint())
}

// withReason adds to the hint for a reload that a command has replaced the file's text. An alarm
// does not advise to apply the file, because whoever reads it may not know why that was done.
func (f *Follower) withReason(r document.FileResult) document.FileResult {
	v, command := f.opts.Views.Get(), "restore"
	kind := v.KindOf(v.Revision)
	if kind.IsRollback() {
		command = "rollback"
	}
	if r.Object == configurationObject && r.State == document.FileDiffers && (kind.IsRollback() || kind == state.ByRestore) {
		r.Hint = fmt.Sprintf("revision %d is a %s, so this file is not what runs; `%s` applies it. Otherwise, %s", v.Revision.Number, command, r.Command, r.Hint)
	}
	return r
}

// copyHint says where the cluster's version is.
func (a *attempt) copyHint() string {
	from, self, path := a.loaded.Origin, a.opts.Node.Get().Name, a.result.Path
	switch {
	case a.originDown && a.needsReload():
		return fmt.Sprintf("the active configuration is from %s, which is down: save `skein show` as %s:%s", from.Node, self, path)
	case from.Node != "" && !a.originDown:
		return fmt.Sprintf("the active %s is from %s: copy %[2]s:%s to %s:%s", a.result.Object, from.Node, cmp.Or(from.Path, path), self, path)
	case a.needsReload():
		return fmt.Sprintf("no host's file matches the active configuration: save `skein show` as %s:%s", self, path)
	}
	return fmt.Sprintf("no host's file has the cluster's version: update %s:%s", self, path)
}
