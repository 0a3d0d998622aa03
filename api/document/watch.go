package document

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/outcome"
)

// Watch compares the requests that a watched revision has touched with the same before it.
//
// A revision that is applied with a watch is rolled back automatically if its errors rise.
type Watch struct {
	Revision uint64       `json:"revision"`          // 0: none is watched
	Verdict  WatchVerdict `json:"verdict,omitempty"` // of all nodes together
	Summary  string       `json:"summary,omitempty"` // the verdict in a sentence
	Groups   []WatchGroup `json:"groups"`
	Missing  []string     `json:"missing,omitempty"` // nodes whose traffic is not counted

	Trial *Trial `json:"trial,omitempty"` // of the revision that the request has named
}

// Trial is what has become of a revision.
type Trial struct {
	State    TrialState `json:"state"`
	Until    time.Time  `json:"until,omitzero"`     // when a pending one is decided
	Rollback uint64     `json:"rollback,omitempty"` // the revision that has undone it
	By       string     `json:"by,omitempty"`       // who has confirmed or undone it
	Why      string     `json:"why,omitempty"`
	Standing bool       `json:"standing,omitempty"` // only the block "changes" watches it, and no command has asked for that

	NotJudged bool `json:"not_judged,omitempty"` // it is kept, although no watch has judged it and no person has confirmed it
}

// NotJudgedPrefix begins the summary of WatchNotJudged. The history stores that summary as the
// reason of a confirmation, so these words never change.
const NotJudgedPrefix = "not judged: "

// TrialState is how a revision stands.
type TrialState string

// The states of a trial.
const (
	TrialPending TrialState = "pending" // It may still be rolled back automatically, with any later revision.
	TrialKept    TrialState = "kept"
	TrialUndone  TrialState = "undone"
)

// WatchVerdict is what the requests so far say of a watched revision.
type WatchVerdict string

// The verdicts on a watched revision.
const (
	WatchNotJudged WatchVerdict = "not_judged" // It has touched too few requests.
	WatchGood      WatchVerdict = "good"
	WatchBad       WatchVerdict = "bad"
)

// WatchGroup counts one class of errors among the touched requests of one route.
type WatchGroup struct {
	Subject string     `json:"subject"` // `route "shop" of frontend "web"`
	Class   string     `json:"class"`   // "4xx", "5xx", "denied", "closed", "slow", "path", "redirect", "upgrade", "cut", "backend", "connection", "silent" or "down"
	Before  WatchCount `json:"before"`
	After   WatchCount `json:"after"`
	Example string     `json:"example,omitempty"` // a request that has failed since, with its status
	New     bool       `json:"new,omitempty"`     // it needs no requests from before: it had no route, or it is mostly served
}

// These classes of errors have no status.
const (
	WatchClosed = outcome.LossClosed // The port of the request is closed.
	WatchSlow   = outcome.LossSlow   // The request has taken more than 5 s, or has not ended.

	WatchPath       = outcome.LossPath       // A path that was served gets 4xx or 5xx.
	WatchRedirect   = outcome.LossRedirect   // A server redirects what it has served.
	WatchUpgrade    = outcome.LossUpgrade    // A request for a WebSocket or another tunnel gets none.
	WatchCut        = outcome.LossCut        // A timeout has ended a tunnel or a TCP session.
	WatchBackend    = outcome.LossBackend    // The request has failed at that backend.
	WatchConnection = outcome.LossConnection // Instead of being served, clients get as far as no request, or into a loop.
	WatchSilent     = outcome.LossSilent     // Before has the requests that were to be expected since the change.
	WatchDown       = outcome.LossDown       // After counts the nodes, and as errors those for which all checks fail.
)

// WatchCount counts requests and their errors, as estimates and as they are in the sample.
type WatchCount struct {
	Requests      int64 `json:"requests"`
	Errors        int64 `json:"errors"`
	Sampled       int   `json:"sampled"`
	SampledErrors int   `json:"sampled_errors"`

	Clients        int `json:"clients,omitempty"`         // the most on one node; 0: not known
	FailingClients int `json:"failing_clients,omitempty"` // the same for those with errors
	WorstClient    int `json:"worst_client,omitempty"`    // the sampled errors of each node's client with the most
}

func (c *WatchCount) add(o WatchCount) {
	c.Requests, c.Errors = c.Requests+o.Requests, c.Errors+o.Errors
	c.Sampled, c.SampledErrors = c.Sampled+o.Sampled, c.SampledErrors+o.SampledErrors
	c.Clients, c.FailingClients = max(c.Clients, o.Clients), max(c.FailingClients, o.FailingClients)
	c.WorstClient += o.WorstClient
}

func (c *WatchCount) tally() outcome.Tally {
	return outcome.Tally{Attempts: c.Requests, Errors: c.Errors, Sampled: c.Sampled, SampledErrors: c.SampledErrors, Clients: c.Clients, Failing: c.FailingClients, Worst: c.WorstClient}
}

// loss describes the successes that the group has lost, or returns "".
func (g *WatchGroup) loss() string {
	before, after := g.Before.tally(), g.After.tally()
	if !outcome.Lost(g.Class, before, after) {
		return ""
	}
	switch g.Class {
	case WatchDown:
		return "all servers of " + g.Subject + " fail their health checks"
	case WatchSilent:
		return fmt.Sprintf("%s received %d requests; %d were expected from its earlier traffic", g.Subject, after.Attempts, before.Attempts)
	case WatchConnection:
		// A share would mislead: what fails before a request is counted apart from the sites'
		// successes.
		return fmt.Sprintf("%d attempts at %q failed where earlier ones succeeded (%s)", after.Errors, g.Subject, g.Example)
	}
	return fmt.Sprintf("%s has %.0f %% %s, up from %.0f %% (%s)", g.Subject, 100*after.Share(), cmp.Or(watchWords[g.Class], g.Class), 100*before.Share(), g.Example)
}

// precedence puts the errors of routes first, since those name a request and a place in the text.
func (g *WatchGroup) precedence() int {
	return slices.Index([]string{WatchPath, WatchBackend, WatchConnection, WatchDown, WatchSilent}, g.Class)
}

// Merge adds the groups of o, which is that of another node, and judges all again.
func (w *Watch) Merge(o *Watch) {
	index := map[[2]string]int{}
	all := slices.Concat(w.Groups, o.Groups)
	w.Groups = []WatchGroup{}
	for _, g := range all {
		i, known := index[[2]string{g.Subject, g.Class}]
		if !known {
			index[[2]string{g.Subject, g.Class}] = len(w.Groups)
			w.Groups = append(w.Groups, g)
			continue
		}
		w.Groups[i].Before.add(g.Before)
		w.Groups[i].After.add(g.After)
		w.Groups[i].Example = cmp.Or(w.Groups[i].Example, g.Example)
		w.Groups[i].New = w.Groups[i].New || g.New
	}
	slices.SortFunc(w.Groups, func(a, b WatchGroup) int {
		return cmp.Or(a.precedence()-b.precedence(), cmp.Compare(b.After.Errors, a.After.Errors), cmp.Compare(a.Subject+a.Class, b.Subject+b.Class))
	})
	hasBaseline := map[string]bool{}
	for _, g := range w.Groups {
		hasBaseline[g.Subject] = hasBaseline[g.Subject] || g.Before.Sampled > 0 || g.New
	}
	var seen, affected WatchCount
	for _, g := range w.Groups {
		if loss := g.loss(); loss != "" {
			w.Verdict, w.Summary = WatchBad, loss
			return
		}
		if g.Class != outcome.LossFailed { // Every touched request is in one such group.
			continue
		}
		affected.add(g.After)
		if hasBaseline[g.Subject] { // Otherwise 404 for everybody would be no increase.
			seen.add(g.After)
		}
	}
	w.Verdict, w.Summary = WatchGood, fmt.Sprintf("no increase in errors in about %d affected requests (%d of %d sampled returned 5xx)", seen.Requests, seen.SampledErrors, seen.Sampled)
	switch {
	case !affected.tally().Enough():
		w.Verdict, w.Summary = WatchNotJudged, fmt.Sprintf(NotJudgedPrefix+"only %d requests were affected, excluding intended denials", affected.Requests)
	case !seen.tally().Enough():
		w.Verdict, w.Summary = WatchNotJudged, NotJudgedPrefix+"the sample has no requests to the affected routes from before the change"
	}
}

// watchWords has the classes whose errors have another word than their name.
var watchWords = map[string]string{
	WatchPath:     "errors",
	WatchRedirect: "redirects",
	WatchBackend:  "failures",
	WatchUpgrade:  "failed upgrades",
	WatchCut:      "aborted sessions",
}
