package failover

import (
	"fmt"
	"slices"
	"strings"
)

// olderRelease reports whether version a is of an earlier release than b. Builds between two
// releases count as the first, and a version without three numbers is not compared.
func olderRelease(a, b string) bool {
	var numbers [2][3]int
	for i, version := range []string{a, b} {
		n := &numbers[i]
		if _, err := fmt.Sscanf(strings.TrimPrefix(version, "v"), "%d.%d.%d", &n[0], &n[1], &n[2]); err != nil {
			return false
		}
	}
	return slices.Compare(numbers[0][:], numbers[1][:]) < 0
}
