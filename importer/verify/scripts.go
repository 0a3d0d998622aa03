package verify

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/internal/keepalived"
	"github.com/skeinlb/skein/internal/lab"
)

// This file compares the programs that keepalived and skein run. The installed keepalived gets each
// command line with a recorder in the place of its program, so that it shows the arguments. skein's
// programs are read from its node.hcl. No program of the files runs.

// transitions has the keyword of each script, the state that `notify` gets, and when skein runs it.
var transitions = []struct{ word, state, when string }{
	{"notify_master", "MASTER", "active"}, {"notify_backup", "BACKUP", "standby"},
	{"notify_fault", "FAULT", "fault"}, {"notify_stop", "STOP", "stop"}, {"script", "", "check"},
}

// Scripts compares the programs of keepalived's files with those of their import. The program must
// have called lab.Enter.
func Scripts(ctx context.Context, files []importer.File, opts importer.Options, res *importer.Result) (*Report, error) {
	j, ours := NewJudge(res), res.Runs()
	r := &Report{Program: importer.Keepalived}
	for _, s := range importer.Scripts(files, opts) {
		arguments, err := recordArguments(ctx, s)
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", s.File, s.Line, err)
		}
		for _, theirs := range runsOf(s, arguments) {
			r.Probes++
			if found, differs := j.compareRun(s, theirs, ours, res.Notes); differs {
				r.Settings = append(r.Settings, found)
			}
		}
	}
	r.Allowed = j.Allowed()
	return r, nil
}

// firstWord matches the program of a command line.
var firstWord = draft.Pattern(`^\s*("[^"]*"|'[^']*'|\S+)`)

// runsOf returns what keepalived runs for a line, given the arguments of one run.
func runsOf(s keepalived.Script, arguments []string) (all []importer.Run) {
	program := strings.Trim(firstWord().FindStringSubmatch(s.Command)[1], `"'`)
	for _, t := range transitions {
		run := importer.Run{When: t.when, Command: append([]string{program}, arguments...), User: s.User, Group: s.Group}
		if s.Word == "notify" && t.state != "" && len(arguments) >= 4 { // It ends in the state and the priority.
			run.Command[len(run.Command)-2] = t.state
		} else if s.Word != t.word {
			continue
		}
		all = append(all, run)
	}
	return all
}

// compareRun looks for a run of keepalived among those of skein.
func (j *Judge) compareRun(s keepalived.Script, theirs importer.Run, ours []importer.Run, notes []draft.Note) (_ Setting, differs bool) {
	var similar []string
	for _, o := range ours {
		if len(o.Command) > 1 && o.Command[0] == "/usr/bin/env" && theirs.Command[0] != o.Command[0] { // Both search PATH.
			o.Command = o.Command[1:]
		}
		if o.When != theirs.When || !strings.Contains(strings.Join(o.Command, " "), theirs.Command[0]) {
			continue
		}
		sameAccount := o.User == theirs.User && o.Group == theirs.Group
		byShell := slices.ContainsFunc(notes, func(n draft.Note) bool { return n.Place == s.Place && n.Why == draft.ShellLine.Why })
		if sameAccount && (slices.Equal(o.Command, theirs.Command) || byShell && j.allows(draft.Shell)) {
			return Setting{}, false
		}
		similar = append(similar, describeRun(o))
	}
	// The report says why a check is left out, as that of a balancer which skein replaces.
	isOmitted := s.Word == "script" && slices.ContainsFunc(notes, func(n draft.Note) bool { return n.Place == s.Block })
	subject := fmt.Sprintf("the program of `%s` for `%s`", s.Word, theirs.When)
	return Setting{s.Place, subject, describeRun(theirs), cmp.Or(strings.Join(similar, " or "), "none")}, similar != nil || !isOmitted
}

func describeRun(r importer.Run) string {
	return strings.TrimSuffix(fmt.Sprintf("%q as %s:%s", r.Command, cmp.Or(r.User, "root"), r.Group), ":")
}

// recorder writes its arguments into a file, and then a second file to say so. A run that follows
// leaves them alone.
const recorder = `#!/bin/sh
set -C
for word; do printf '%s\0' "$word"; done >"$0.arguments" && : >"$0.done"
`

// recordArguments returns the arguments that keepalived gives the program of a line.
func recordArguments(ctx context.Context, s keepalived.Script) (_ []string, err error) {
	path, err := Installed(importer.Keepalived)
	if err != nil {
		return nil, err
	}
	b, err := NewBench()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.Close()) }()
	program := filepath.Join(b.Dir, "record")
	if err := errors.Join(b.write(program, recorder, 0o755), b.Write("keepalived.conf", copyOfScript(s, program))); err != nil {
		return nil, err
	}
	var log bytes.Buffer
	cmd := lab.Command(path, "--dont-fork", "--log-console", "--no-syslog", "--vrrp", "-f", filepath.Join(b.Dir, "keepalived.conf"),
		"--pid", filepath.Join(b.Dir, "main.pid"), "--vrrp_pid", filepath.Join(b.Dir, "vrrp.pid"))
	cmd.Stdout, cmd.Stderr, cmd.Dir, cmd.Env = &log, &log, b.Dir, b.Env
	p, err := b.host.Start(cmd)
	if err != nil {
		return nil, err
	}
	err = awaitFile(ctx, p, program+".done")
	_ = b.host.Kill() // keepalived has a child. Close reports a process that is left.
	<-p.Done()
	if err != nil {
		return nil, fmt.Errorf("keepalived %w:\n%s", err, bytes.TrimSpace(log.Bytes()))
	}
	text, err := os.ReadFile(program + ".arguments")
	words := strings.Split(string(text), "\x00")
	return words[:len(words)-1], err
}

// copyOfScript returns a keepalived.conf that runs the command line of s at once, with another
// program. keepalived splits the lines of all keywords alike, and adds arguments only for `notify`.
func copyOfScript(s keepalived.Script, program string) string {
	line := program + s.Command[len(firstWord().FindString(s.Command)):]
	quote := `"`
	if strings.Contains(line, `"`) && !strings.Contains(line, "'") {
		quote = "'"
	}
	line = quote + strings.ReplaceAll(line, quote, `\`+quote) + quote
	instance := func(name string, id int, lines ...string) string {
		return fmt.Sprintf("vrrp_instance %q {\ninterface %s\nvirtual_router_id %d\nvirtual_ipaddress {\n198.19.254.%[3]d\n}\n%s\n}\n",
			name, lab.Interface, id, strings.Join(lines, "\n"))
	}
	text := "global_defs {\nscript_user root\n}\n"
	switch {
	case s.Word != "notify":
		return text + instance("one", 1, "notify_backup "+line)
	case s.OfGroup:
		return text + fmt.Sprintf("vrrp_sync_group %q {\ngroup {\none\ntwo\n}\nnotify %s\n}\n", s.Name, line) + instance("one", 1) + instance("two", 2)
	}
	return text + instance(s.Name, 1, append(slices.Clone(s.Settings), "notify "+line)...)
}

// awaitFile waits until a process has made a file.
func awaitFile(ctx context.Context, p *lab.Process, name string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		if _, err := os.Stat(name); err == nil {
			return nil
		}
		select {
		case <-p.Done():
			return errors.New("does not start")
		case <-ctx.Done():
			return errors.New("does not run the program")
		case <-time.After(5 * time.Millisecond):
		}
	}
}
