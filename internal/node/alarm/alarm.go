// Package alarm collects the alarms that a part of a node raises.
package alarm

import (
	"fmt"

	"github.com/skeinlb/skein/api"
)

// List is a list of alarms. The node adds its own name when it reports them.
type List []api.Alarm

// Critical adds an alarm about something that costs traffic now, or will at the next failure.
//
// The code is a literal that never changes; docs/reference/alarms.md describes it. The subject
// distinguishes alarms with the same code, and must not change while the alarm lasts. The hint says
// what to do.
func (l *List) Critical(code, subject, hint, format string, args ...any) {
	l.add(api.Critical, code, subject, hint, fmt.Sprintf(format, args...))
}

// Warning adds an alarm that can wait. Its arguments are those of Critical.
func (l *List) Warning(code, subject, hint, format string, args ...any) {
	l.add(api.Warning, code, subject, hint, fmt.Sprintf(format, args...))
}

func (l *List) add(s api.Severity, code, subject, hint, what string) {
	*l = append(*l, api.Alarm{Code: code, Subject: subject, Severity: s, What: what, Hint: hint})
}
