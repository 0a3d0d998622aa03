package main

import (
	"os"
	"regexp"
	"testing"
)

func TestTheChangelogBeginsWithThisVersion(t *testing.T) {
	text, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	if got := regexp.MustCompile(`(?m)^## .*`).Find(text); string(got) != "## "+version().Version {
		t.Errorf("the changelog begins with %q, and this is version %s", got, version().Version)
	}
}
