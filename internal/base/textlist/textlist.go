// Package textlist collects and joins the names in a message.
package textlist

import (
	"fmt"
	"slices"
	"strings"
)

// Join joins the first texts, and counts the others.
func Join(all []string, separator string, most int) string {
	if len(all) <= most {
		return strings.Join(all, separator)
	}
	return fmt.Sprintf("%s and %d more", strings.Join(all[:most], separator), len(all)-most)
}

// Add appends the texts that are neither empty nor in the list already.
func Add(all []string, more ...string) []string {
	for _, text := range more {
		if text != "" && !slices.Contains(all, text) {
			all = append(all, text)
		}
	}
	return all
}
