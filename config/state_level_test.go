package config_test

import (
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// Without a level, a cluster would store a text that its older nodes cannot read.
func TestEveryNewWordHasTheLevelOfTheNextRelease(t *testing.T) {
	config.CheckLevelsOfNewWords(t, state.Level)
}
