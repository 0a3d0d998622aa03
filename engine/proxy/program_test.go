package proxy

import "testing"

// A connection is reused with the state of its last request, and a client can ask it to go on
// before it has connected. It has no exchange here, so any answer would panic.
func TestAConnectingProgramDoesNotAnswerForAnEarlierRequest(t *testing.T) {
	p := &program{s: &server{state: serverConnecting}, own: true, barred: true}
	defer func() {
		if r := recover(); r != nil {
			t.Errorf("it tries to answer: %v", r)
		}
	}()
	p.Resume()
}
