package suspicion

import "testing"

func TestARequestJustAfterAResponseBeginsNoWait(t *testing.T) {
	const start = 10 * stallTime
	for after, want := range map[int64]bool{grain - 1: false, grain: true} {
		var s State
		s.Responded(start)
		s.Sent(start + after)
		if got := s.Stalled(start + after + stallTime); got != want {
			t.Errorf("%d ns after a response: stalled = %v, want %v", after, got, want)
		}
	}
}

func TestOnlyALaterResponseOutweighsAnOverdueCheck(t *testing.T) {
	var s State
	s.Responded(stallTime)
	s.SetCheck(OverdueSince(2 * stallTime))
	before := s.Suspect()
	s.Responded(3 * stallTime)
	if !before || s.Suspect() {
		t.Errorf("suspect before the response: %v, and after it: %v", before, s.Suspect())
	}
}

func TestAConnectionAttemptIsSlowByTheServersOwnMeasure(t *testing.T) {
	for usual, slow := range map[int64]int64{ms: 100 * ms, 200 * ms: 600 * ms} {
		var s State
		s.Dialed(1000 * ms)
		s.Connected(usual)
		s.Dialed(2000 * ms)
		s.Dialed(2050 * ms)
		if s.ConnectsSlowly(2000*ms+slow-1) || !s.ConnectsSlowly(2000*ms+slow) {
			t.Errorf("usually %d ms: an attempt does not become slow after %d ms", usual/ms, slow/ms)
		}
		s.Responded(3000 * ms)
		if s.ConnectsSlowly(4000 * ms) {
			t.Error("an abandoned attempt counts although the server has responded since")
		}
	}
}
