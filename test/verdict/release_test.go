package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The parts are stand-ins that note their names, in a repository of their own.
func TestTheTestsOfAReleaseContinueAndRepeatOnlyAfterAChangeOfCode(t *testing.T) {
	script, err := filepath.Abs("../../scripts/release-test")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	shell := func(commands string) (ok bool, out string) {
		cmd := exec.Command("bash", "-c", commands)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_AUTHOR_NAME=t", "GIT_AUTHOR_EMAIL=t@example.com",
			"GIT_COMMITTER_NAME=t", "GIT_COMMITTER_EMAIL=t@example.com", "SCRIPT="+script)
		text, err := cmd.CombinedOutput()
		return err == nil, string(text)
	}
	const setUp = `git init -q && mkdir bin scripts test && cp "$SCRIPT" scripts && echo bin >.gitignore && echo '# passes' >test/passed.txt
		printf '%s\n' 'short rotating 1 echo short >>bin/ran' 'long rotating 30 echo long >>bin/ran' \
			'first required 1 echo first >>bin/ran; [ ! -e broken ]' >test/parts.txt`
	for _, step := range []struct {
		change, arguments, ran string
		ok                     bool
	}{
		{setUp, "0", "", false},
		{"", "10", "first short", true},
		{"", "60", "long", true},
		{"echo words >README.md", "60", "", true},
		{"echo code >main.go", "60 first", "first", true},
		{"sed -i '/^long/s/ 2[0-9]*-/ 2000-/' test/passed.txt", "60", "long short", true},
		{"touch broken", "60 first", "first", false},
	} {
		if ok, out := shell(step.change + "\n: >bin/ran && git add -A && git commit -q --allow-empty -m change"); !ok {
			t.Fatal(out)
		}
		ok, out := shell("scripts/release-test " + step.arguments)
		_, ran := shell("cat bin/ran")
		if got := strings.Join(strings.Fields(ran), " "); got != step.ran || ok != step.ok {
			t.Fatalf("after %q: %q has run, success %v; want %q, %v\n%s", step.change, got, ok, step.ran, step.ok, out)
		}
	}
}
