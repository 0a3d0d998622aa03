package events

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/state"
)

// alarmKey identifies an alarm for as long as it lasts. It is the subject of the alarm's stored
// events.
func alarmKey(a document.Alarm) string {
	return "alarm:" + a.Code + " " + a.Node + " " + a.Subject
}

// parseAlarmKey returns the code and subject in a key that alarmKey has made, or else nothing.
func parseAlarmKey(key string) (code, subject string) {
	rest, ok := strings.CutPrefix(key, "alarm:")
	if !ok {
		return "", ""
	}
	code, rest, _ = strings.Cut(rest, " ")
	_, subject, _ = strings.Cut(rest, " ")
	return code, subject
}

// alarmState is the state of a raised alarm in its events. A change of severity is an event too.
func alarmState(a document.Alarm) string {
	return string(a.Severity)
}

// alarms are those of s, and those that were raised and are not there any more.
func (o *detector) alarms(s *document.Status) (all []reading) {
	there, least := map[string]bool{}, pauseDelay(s)
	for _, a := range s.Alarms {
		key := alarmKey(a)
		if there[key] {
			continue
		}
		there[key] = true
		kind, _ := fact.Named(a.Code)
		all = append(all, reading{key: key, state: alarmState(a), initial: "over", delay: max(least, cmp.Or(kind.Delay, settleAlarm)), alarm: a, event: func(string) document.Event {
			return document.Event{Kind: document.EventAlarm, Name: a.Node, What: "alarm: " + a.Text(), Severity: a.Severity}
		}})
	}
	for _, key := range slices.Sorted(maps.Keys(o.subjects)) {
		known := o.subjects[key]
		if known.alarm == (document.Alarm{}) || there[key] || known.state == "over" && known.candidate == "" {
			continue
		}
		if known.state != "over" && unconfirmed(s, known) {
			all = append(all, reading{key: key, state: known.state, alarm: known.alarm})
			continue
		}
		all = append(all, reading{key: key, state: "over", delay: settleAlarm, alarm: known.alarm, event: func(string) document.Event {
			return document.Event{Kind: document.EventAlarm, Name: known.alarm.Node, What: clearedText(known.alarm, s)}
		}})
	}
	return all
}

// clearedText describes the end of an alarm. That of a dead node can end without its return.
func clearedText(a document.Alarm, s *document.Status) string {
	alive := slices.ContainsFunc(s.Nodes, func(n document.NodeStatus) bool { return n.Name == a.Subject && n.Alive })
	if a.Code == fact.NodeDown.Code && alive {
		return "alarm cleared: " + a.Subject + " responds again"
	}
	return "alarm cleared: " + a.Text()
}

// unconfirmed reports whether an alarm may be missing from s only because its node cannot tell: it
// is silent, or its new agent has not looked for long enough. A removed node has no alarms.
func unconfirmed(s *document.Status, alarm *subject) bool {
	i := slices.IndexFunc(s.Nodes, func(n document.NodeStatus) bool { return n.Name == alarm.alarm.Node })
	if i < 0 {
		return false
	}
	r := s.Nodes[i].Report
	if r == nil {
		return true
	}
	uptime := r.At.Sub(r.StartedAt)
	return uptime < recallAfter && uptime < s.AsOf.At.Sub(alarm.since)
}

// withLocalAlarms adds the alarms among local events to the stored ones, in the order of time.
func withLocalAlarms(stored []state.Event, local []document.Event) []state.Event {
	all := slices.Clone(stored)
	for _, e := range local {
		if e.AlarmKey != "" {
			all = append(all, observation(e, e.SeenBy, e.AlarmKey, cmp.Or(string(e.Severity), "over")))
		}
	}
	slices.SortStableFunc(all, func(a, b state.Event) int { return a.At.Compare(b.At) })
	return all
}

// recallAfter is how long an agent runs before it ends the alarms of its predecessor. One whose
// cause remains is raised again by then.
const recallAfter = time.Minute

// recall takes over the stored alarms from before start that have not ended, and that no status has
// shown since. Without it, an alarm that ends by a restart of all nodes would get no last event.
func (o *detector) recall(stored []state.Event, start time.Time) {
	newer := map[string]bool{}
	for _, e := range slices.Backward(stored) {
		code, about := parseAlarmKey(e.Subject)
		if code != "" && !newer[e.Subject] && e.State != "over" && e.At.Before(start) && o.subjects[e.Subject] == nil {
			a := document.Alarm{Code: code, Subject: about, Node: e.Name, What: strings.TrimPrefix(e.What, "alarm: ")}
			o.subjects[e.Subject] = &subject{state: e.State, alarm: a}
		}
		newer[e.Subject] = true
	}
}
