package demo

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/lab"
)

// event is one thing that happened, and what the client saw of it.
type event struct {
	Event        string         `json:"event"`
	What         string         `json:"what"` // in words
	OutageMs     float64        `json:"outage_ms"`
	Failed       int            `json:"failed"`
	Requests     int            `json:"requests"`
	Errors       map[string]int `json:"errors,omitempty"`
	HolderBefore string         `json:"holder_before"`
	HolderAfter  string         `json:"holder_after"`
}

func newEvent(id, what string, o lab.Outage) event {
	return event{
		Event: id, What: what, OutageMs: float64(o.Length().Microseconds()) / 1000, Failed: o.Failed, Requests: o.Requests, Errors: o.Errors,
	}
}

// summary is the document of `skein demo -o json`.
type summary struct {
	Requests         int         `json:"requests"`
	Failed           int         `json:"failed"`
	RequestsPerSec   float64     `json:"requests_per_second"`
	TwoHolderSamples int         `json:"two_holder_samples"`
	HolderSamples    int         `json:"holder_samples"`
	Events           []event     `json:"events"`
	Spread           []nodeShare `json:"spread,omitempty"`
	LeftOut          []string    `json:"left_out,omitempty"` // scenes, each with its reason
}

// tell says what happens next.
func (d *demo) tell(what string) {
	d.mu.Lock()
	d.doing = what
	d.mu.Unlock()
	d.line(fmt.Sprintf("%5.1fs  %s", time.Since(d.start).Seconds(), what))
}

// leaveOut reports a scene that cannot work on this machine.
func (d *demo) leaveOut(scene, reason string) {
	d.leftOut = append(d.leftOut, scene+": "+reason)
	d.line("Leaving out " + scene + ": " + reason + ".")
}

// line prints one line of the story above the live one.
func (d *demo) line(s string) {
	if d.terminal.OutTTY {
		s = "\r\x1b[K" + s
	}
	fmt.Fprintln(d.say, s)
}

// live shows who holds the address, the rate and the errors: one line that changes on a terminal, a
// line every two seconds elsewhere.
func (d *demo) live(ctx context.Context) {
	every := 200 * time.Millisecond
	if !d.terminal.OutTTY {
		every = 2 * time.Second
	}
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			if d.terminal.OutTTY {
				fmt.Fprint(d.say, "\r\x1b[K")
			}
			return
		case now := <-tick.C:
			s := d.load.Record.Summary(now.Add(-time.Second))
			all := d.load.Record.Summary(d.start)
			holder := d.holder()
			if holder == "" {
				holder = "nobody"
			}
			text := fmt.Sprintf("%5.1fs  %s holds %v   %3.0f requests/s   p50 %s   %d errors in total", time.Since(d.start).Seconds(), holder, virtualAddress,
				s.PerSec, ms(s.P50), all.Failed)
			if d.terminal.OutTTY {
				fmt.Fprint(d.say, "\r\x1b[K"+text)
			} else {
				fmt.Fprintln(d.say, text)
			}
		}
	}
}

// summary prints what the client saw.
func (d *demo) summary() error {
	all := d.load.Record.Summary(d.start)
	doc := summary{
		Requests: all.Requests, Failed: all.Failed, RequestsPerSec: all.PerSec, Events: d.events, Spread: d.shares, LeftOut: d.leftOut,
	}
	if d.watch != nil {
		doc.TwoHolderSamples, _ = d.watch.TwoHolders(d.start)
		doc.HolderSamples = len(d.watch.Samples(d.start))
	}
	return d.terminal.Show(term.View{Doc: doc, Draw: func(bool) { d.draw(doc) }, Names: func() []string {
		var names []string
		for _, e := range doc.Events {
			names = append(names, e.Event)
		}
		return names
	}})
}

// draw is the summary for people.
func (d *demo) draw(doc summary) {
	if d.watch == nil { // A table of outages would read like one of failovers.
		fmt.Fprintf(d.say, "\n%d requests, %d failed.\n", doc.Requests, doc.Failed)
		return
	}
	t := term.NewTable("EVENT", "OUTAGE", "FAILED", "REQUESTS", "ADDRESS")
	for _, e := range d.events {
		moved := "stayed on " + e.HolderAfter
		if e.HolderBefore != e.HolderAfter {
			moved = e.HolderBefore + " -> " + e.HolderAfter
		}
		t.Row(e.What, ms(time.Duration(e.OutageMs*float64(time.Millisecond))), fmt.Sprint(e.Failed), fmt.Sprint(e.Requests), moved)
	}
	fmt.Fprintln(d.say, "\nWhat the client saw:")
	d.terminal.DrawTable(t)
	fmt.Fprintf(d.say, "\n%d requests, %d failed. In %d of %d samples of the wire two nodes answered for the address.\n", doc.Requests, doc.Failed,
		doc.TwoHolderSamples, doc.HolderSamples)
}

// ms writes a duration in milliseconds, as people compare outages.
func ms(v time.Duration) string {
	if v > 0 && v < 10*time.Millisecond {
		return fmt.Sprintf("%.1f ms", float64(v.Microseconds())/1000)
	}
	return fmt.Sprintf("%d ms", v.Round(time.Millisecond).Milliseconds())
}

// kinds lists errors by kind: " (7 refused, 1 timeout)".
func kinds(errs map[string]int) string {
	if len(errs) == 0 {
		return ""
	}
	var parts []string
	for k, n := range errs {
		parts = append(parts, fmt.Sprintf("%d %s", n, k))
	}
	slices.Sort(parts)
	return " (" + strings.Join(parts, ", ") + ")"
}
