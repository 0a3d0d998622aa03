package main

import (
	"strings"
	"testing"
)

func TestRecordedCommandsHaveTheMessageFlag(t *testing.T) {
	root := newCLI().rootCommand()
	for _, path := range recorded {
		if cmd, _, err := root.Find(strings.Fields(path)); err != nil || cmd.Flags().Lookup("message") == nil {
			t.Errorf("skein %s has no --message (%v)", path, err)
		}
	}
}
