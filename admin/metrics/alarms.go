package metrics

import (
	"strings"

	"github.com/skeinlb/skein/api/document"
)

// alarms shows one series for each alarm. Two alarms may have the same labels, and Prometheus
// would refuse the whole scrape for a duplicate.
func (s *sink) alarms(all []document.Alarm) {
	if !s.within("skein_alarm") {
		return
	}
	shown := map[[4]string]bool{}
	for _, a := range all {
		subject := strings.ToValidUTF8(a.Subject, "?")
		labels := [4]string{a.Code, subject, string(a.Severity), a.Node}
		if !shown[labels] {
			shown[labels] = true
			s.gauge("skein_alarm", 1, labels[:]...)
		}
	}
}
