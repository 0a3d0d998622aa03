package main

import (
	"bytes"
	"os"
	"regexp"
	"testing"
)

// Only the section of unreleased changes may stand above that of this version.
func TestTheChangelogBeginsWithThisVersion(t *testing.T) {
	text, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	text = bytes.Replace(text, []byte("## Unreleased\n"), nil, 1)
	if got := regexp.MustCompile(`(?m)^## .*`).Find(text); string(got) != "## "+number {
		t.Errorf("the changelog begins with %q, and this is version %s", got, version().Version)
	}
}

func TestGoInstallReportsTheVersionOfTheModule(t *testing.T) {
	for module, want := range map[string]string{
		"(devel)":                              number,
		"v0.4.1":                               "0.4.1",
		"v0.5.0-rc1":                           "0.5.0~rc1",
		"v0.4.1-0.20261227100000-0123456789ab": number + "+20261227100000.0123456789ab",
	} {
		if got := moduleVersion(module); got != want {
			t.Errorf("%s: got %q, want %q", module, got, want)
		}
	}
}

func TestVersionIsAFlagToo(t *testing.T) {
	w := &world{t: t}
	w.says("skein --version", w.run("skein version"))
}
