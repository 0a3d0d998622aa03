package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// harm is a fault that a step has caused on purpose.
type harm struct {
	name     string
	words    string    // a regular expression for the message about it
	from, to time.Time // to is zero while it lasts.

	failsUntil time.Time // Requests that are under way between from and this time may fail.
	onlyKind   string    // of the requests that may fail; "": all
	once       bool      // It must get only one message.
	isOutage   bool      // Only such a harm justifies a message about an outage.
}

func (h *harm) lastsAt(t time.Time) bool { return t.After(h.from) && (h.to.IsZero() || t.Before(h.to)) }

func (h *harm) excuses(f failure) bool {
	return f.ended.After(h.from) && f.began.Before(h.failsUntil) && (h.onlyKind == "" || f.kind == h.onlyKind)
}

// reports returns the messages that have told of h while it lasted.
func (h *harm) reports(all []message) (found []message) {
	words := regexp.MustCompile(h.words)
	for _, m := range all {
		if h.lastsAt(m.at) && !m.end && words.MatchString(m.text) {
			found = append(found, m)
		}
	}
	return found
}

// judge returns what was wrong with a month.
func judge(r *record, harms []*harm) (faults []string) {
	faults = append(judgeClients(r, harms), judgeMessages(r, harms)...)
	for _, v := range r.verdicts {
		if harmed := slices.ContainsFunc(harms, func(h *harm) bool { return h.lastsAt(v.at) }); harmed == v.ok {
			faults = append(faults, fmt.Sprintf("%s: wrong exit code of status on %s (OK: %v)", v.step, v.host, v.ok))
		}
	}
	return faults
}

func judgeClients(r *record, harms []*harm) (faults []string) {
	var firsts []failure
	counts := map[string]int{}
	for _, f := range r.failures {
		if slices.ContainsFunc(harms, func(h *harm) bool { return h.excuses(f) }) {
			continue
		}
		if counts[f.step]++; counts[f.step] == 1 {
			firsts = append(firsts, f)
		}
	}
	for _, f := range firsts {
		faults = append(faults, fmt.Sprintf("%s: %d requests failed, first a %s at %s: %s",
			f.step, counts[f.step], f.kind, f.ended.Format(time.TimeOnly), f.why))
	}
	return faults
}

// maxCopies permits one duplicate, which a restart causes while the mail server scans a mail.
const maxCopies = 2

func judgeMessages(r *record, harms []*harm) (faults []string) {
	explained := map[string]bool{}
	for _, h := range harms {
		reports := h.reports(r.messages)
		if len(reports) == 0 {
			faults = append(faults, h.name+" was not reported")
		}
		if h.once && len(reports) > 1 {
			faults = append(faults, h.name+" was reported again")
		}
		for _, m := range reports {
			explained[m.incident] = explained[m.incident] || h.isOutage
			if end := r.endOf(m); end == nil {
				faults = append(faults, h.name+" was never resolved")
			} else if h.lastsAt(end.at) {
				faults = append(faults, h.name+" was resolved while it lasted")
			}
		}
	}
	for _, m := range r.messages {
		if strings.HasPrefix(m.text, "outage") && !explained[m.incident] {
			faults = append(faults, m.step+": a false "+m.text)
		}
		mails := slices.DeleteFunc(slices.Clone(r.mails), func(mail string) bool { return !strings.HasPrefix(mail, m.text) })
		if len(mails) == 0 || len(mails) > maxCopies {
			faults = append(faults, fmt.Sprintf("%d mails for the message %.60q", len(mails), m.text))
		}
	}
	return faults
}

// usage has an amount of each of the resources.
type usage [len(resources)]int

// Memory follows the garbage collector, and the disk gets the history of traffic and changes.
var resources = [...]struct {
	unit  string
	slack int
}{{"KiB of memory", 32 << 10}, {"descriptors", 16}, {"KiB on disk", 4 << 10}}

// judgeGrowth compares two rounds of the same steps. Pools come and go, but a leak raises the
// least value.
func judgeGrowth(samples []usage) (faults []string) {
	half := len(samples) / 2
	for i := 0; i < len(resources) && half > 0; i++ {
		least := func(round []usage) int {
			return slices.MinFunc(round, func(a, b usage) int { return a[i] - b[i] })[i]
		}
		if before, after := least(samples[:half]), least(samples[half:]); after > before+resources[i].slack {
			faults = append(faults, fmt.Sprintf("the hosts have grown from %d to %d %s", before, after, resources[i].unit))
		}
	}
	return faults
}
