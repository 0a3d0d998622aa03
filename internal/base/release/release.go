// Package release compares versions of skein, and names the oldest that this one works with.
package release

import (
	"fmt"
	"slices"
	"strings"
)

// Floor is the oldest release whose agents and guards can share a cluster with this version. It is
// no level, because several releases can have the same one. Stored data has no floor.
const Floor = "0.12.0"

// BelowFloor reports whether a version is too old to share a cluster with this one.
func BelowFloor(version string) bool { return Older(version, Floor) }

// Older reports whether version a is of an earlier release than b. Builds between two releases
// count as the first, and a version without three numbers is not compared.
func Older(a, b string) bool {
	var numbers [2][3]int
	for i, version := range []string{a, b} {
		n := &numbers[i]
		if _, err := fmt.Sscanf(strings.TrimPrefix(version, "v"), "%d.%d.%d", &n[0], &n[1], &n[2]); err != nil {
			return false
		}
	}
	return slices.Compare(numbers[0][:], numbers[1][:]) < 0
}
