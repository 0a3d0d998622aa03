package balance

import (
	"testing"
	"time"
)

func TestASlowResponseStaysForgottenForAYear(t *testing.T) {
	slow := Latency(0).Observe(int64(time.Hour), 10*time.Second)
	for day := range int64(365) {
		if cost := slow.Cost((day + 1) * int64(24*time.Hour)); cost != 1 {
			t.Fatalf("after %d days it costs %d us", day+1, cost)
		}
	}
	if cost := slow.Cost(int64(time.Hour - time.Second)); cost != 10e6 {
		t.Errorf("on a loop whose clock lags it costs %d us", cost)
	}
}
