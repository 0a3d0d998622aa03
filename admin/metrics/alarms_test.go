package metrics

import (
	"slices"
	"testing"

	"github.com/skeinlb/skein/api/document"
)

func someAlarms() []document.Alarm {
	twice := document.Alarm{Code: "disk_slow", Severity: document.Warning, Node: "lb2"}
	return []document.Alarm{{Code: "address_not_held", Subject: "public", Severity: document.Critical}, twice, twice}
}

func TestEachAlarmIsOneSeriesWithItsCode(t *testing.T) {
	var got []string
	for _, m := range scrape(t, Handler(Sources{Alarms: someAlarms}))["skein_alarm"].GetMetric() {
		for _, l := range m.Label {
			got = append(got, l.GetValue())
		}
	}
	want := []string{"address_not_held", "", "critical", "public", "disk_slow", "lb2", "warning", ""}
	if !slices.Equal(got, want) {
		t.Errorf("got the labels %q, want %q", got, want)
	}
}
