package accesslog

import (
	"math"
	"strconv"
	"testing"
)

func TestNumbersAreWrittenInDecimal(t *testing.T) {
	numbers := []int64{math.MinInt64, -1, 1e8, math.MaxInt64}
	for half := range int64(1e4) { // The two halves of eight digits are converted apart.
		numbers = append(numbers, half, half*1e4, half*1e4+9999, 9999e4+half)
	}
	for _, n := range numbers {
		if got := string(appendNumber([]byte("n="), n)); got != "n="+strconv.FormatInt(n, 10) {
			t.Fatalf("%d is written as %q", n, got)
		}
	}
}
