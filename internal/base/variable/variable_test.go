package variable

import "testing"

func TestOnlyDecimalsWithoutASignAreNumbers(t *testing.T) {
	for text, want := range map[string]float64{"404": 404, "0.25": 0.25, "": 0, ".": 0, "-1": 0, "1.2.3": 0, "5xx": 0} {
		if got, ok := Number([]byte(text)); got != want || ok != (want > 0) {
			t.Errorf("%q: got %v and %v, want %v", text, got, ok, want)
		}
	}
}
