package syntax

import "testing"

// A hyphen belongs to a name, and ends a number.
func TestAHyphenAfterANumberIsAToken(t *testing.T) {
	for text, want := range map[string]int{"a-b": 1, "0-0": 3, "9-9": 3} {
		if got := CountTokens([]byte(text)); got != want {
			t.Errorf("%s has %d tokens, want %d", text, got, want)
		}
	}
}
