package main

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/node"
)

// shownLevel matches a level in a sentence or a document, or in the column after the version.
var shownLevel = regexp.MustCompile(`(level"?:? |v\d\.\d\.\d  +)(\d+)\b`)

// relativeLevels writes the level of this tree as L0, and later ones as L1 and so on. So raising
// the level changes no transcript.
func relativeLevels(output string) string {
	return shownLevel.ReplaceAllStringFunc(output, func(match string) string {
		parts := shownLevel.FindStringSubmatch(match)
		level, _ := strconv.Atoi(parts[2])
		if level < node.Level {
			return match
		}
		return fmt.Sprintf("%sL%d", parts[1], level-node.Level)
	})
}

// parseLevel reads a number, or a level as relativeLevels writes it.
func parseLevel(word string) int {
	digits, relative := strings.CutPrefix(word, "L")
	level, _ := strconv.Atoi(digits)
	if relative {
		return node.Level + level
	}
	return level
}
