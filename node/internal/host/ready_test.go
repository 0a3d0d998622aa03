package host

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

func TestAScriptThatCannotStartIsNotReady(t *testing.T) {
	path := filepath.Join(t.TempDir(), "script")
	for text, want := range map[string]string{
		"#!/bin/sh\nexit 0\n":             "",
		"#! /bin/sh -e\nexit 0\r\n":       "",
		"#!/bin/sh -w\r\n":                "",
		"#!/usr/bin/env sh\n":             "",
		"\x7fELF":                         "",
		"":                                "must begin with a line such as #!",
		"echo promoted\n":                 "must begin with a line such as #!",
		"\n#!/bin/sh\n":                   "must begin with a line such as #!",
		"#!/bin/sh\r\nexit 0\r\n":         "has Windows line endings",
		"#!/usr/bin/env sh\r\nexit 0\r\n": "has Windows line endings",
		"\uFEFF#!/bin/sh\nexit 0\n":       "byte-order mark",
		"#!/nowhere/python -u\n":          `needs the interpreter "/nowhere/python"`,
	} {
		if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
		err := Ready(config.Program{Command: []string{path}})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestAProgramThatTheUnitHidesIsExplained(t *testing.T) {
	t.Setenv("INVOCATION_ID", "1")
	err := Ready(config.Program{Command: []string{"/var/tmp/skein-has-no-such-directory/hook"}})
	if err == nil || !strings.Contains(err.Error(), "PrivateTmp=false") {
		t.Errorf("got %v, want the drop-in that shows /var/tmp", err)
	}
}
