// Package lost keeps the changes that a node loses when it follows a takeover, and raises an alarm
// until an operator deletes them.
//
// Each loss is a directory with the node's former configuration, a report, and a backup.
// It also raises the alarms for data that the node has set aside.
package lost

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/durable"
	"github.com/skeinlb/skein/internal/base/quarantine"
	"github.com/skeinlb/skein/internal/base/redact"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

const (
	configFile = "config.hcl"
	reportFile = "changes.txt" // It is written last, so a directory without it is incomplete.

	// lookEvery is how soon the alarm ends after the directory was deleted.
	lookEvery = 2 * time.Second
	// shownMost bounds the differences in an alarm.
	shownMost = 3
)

// Archive is the directory of all losses of one node.
type Archive struct {
	Dir   string // directly below the data directory
	Views *watch.Value[*state.View]

	saved  watch.Value[string]
	alarms watch.Value[fact.Set]
}

// Save stores a state of this node, of which the leader lacks these changes. backup writes a
// backup into a directory. A second call for the same changes replaces the files.
func (a *Archive) Save(leader string, v *state.View, changes []state.Past, backup func(dir string) error) error {
	dir := filepath.Join(a.Dir, fmt.Sprint(changes[len(changes)-1].Index))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := backup(dir); err != nil {
		return fmt.Errorf("save the changes that %s lacks: %w", leader, err)
	}
	if err := durable.WriteFile(filepath.Join(dir, configFile), v.Revision.Text, 0o600); err != nil {
		return err
	}
	var report strings.Builder
	fmt.Fprintf(&report, "changes made on this node were discarded when it rejoined %s: %d\n", leader, len(changes))
	for _, c := range changes {
		what, _ := v.Withhold(c)
		fmt.Fprintf(&report, "%s UTC  %q  %q\n", c.At.Format(time.DateTime), c.By, what)
	}
	defer a.saved.Set(dir)
	return durable.WriteFile(filepath.Join(dir, reportFile), []byte(report.String()), 0o600)
}

// Run keeps the alarms up to date until ctx ends. Alarms does not read the disk, which may hang.
func (a *Archive) Run(ctx context.Context) {
	var known []string
	var against *config.Config
	var losses fact.Set
	for {
		_, saved := a.saved.Watch()
		dirs, current := a.list(), a.Views.Get().Written()
		if !slices.Equal(dirs, known) || current != against {
			known, against = dirs, current
			losses = nil
			for _, dir := range dirs {
				describe(&losses, dir, current)
			}
		}
		alarms := slices.Concat(losses, setAside(filepath.Dir(a.Dir)))
		a.alarms.Set(alarms)
		var due <-chan time.Time
		if len(alarms) > 0 {
			due = time.After(lookEvery)
		}
		if !watch.Next(ctx, due, saved) {
			return
		}
	}
}

// Alarms returns an alarm for each loss.
func (a *Archive) Alarms() fact.Set { return a.alarms.Get() }

// setAside returns an alarm for each entry of the quarantine, which grows only before a start.
func setAside(dataDir string) (alarms fact.Set) {
	for _, e := range quarantine.List(dataDir) {
		hint := "if `skein history` lacks changes, `skein restore BACKUP` brings back what no file has: " +
			"users, certificates, secrets and changes by command. Then delete " + e.Dir
		alarms.Add(fact.DataSetAside, filepath.Base(e.Dir), hint, "%q in the data directory was set aside, because %s", strings.Join(e.Files, ", "), e.Reason)
	}
	return alarms
}

func (a *Archive) list() (dirs []string) {
	entries, _ := os.ReadDir(a.Dir) // It exists only after a loss.
	for _, e := range entries {
		dir := filepath.Join(a.Dir, e.Name())
		if _, err := os.Stat(filepath.Join(dir, reportFile)); err == nil {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// describe adds the alarm for the loss in dir, with what its configuration would change in current.
func describe(alarms *fact.Set, dir string, current *config.Config) {
	report, _ := os.ReadFile(filepath.Join(dir, reportFile))
	what, _, _ := strings.Cut(string(report), "\n")
	hint := fmt.Sprintf("on that host, %s lists them", filepath.Join(dir, reportFile))
	if changes := differences(dir, current); len(changes) > 0 {
		what += ". Its configuration differs: " + redact.Text(strings.Join(changes[:min(len(changes), shownMost)], "; "))
		hint += fmt.Sprintf(", and `skein plan %s` shows the whole difference", filepath.Join(dir, configFile))
	}
	alarms.Add(fact.ChangesLost, filepath.Base(dir), hint+". Reapply what you still need, then delete "+dir, "%s", what)
}

func differences(dir string, current *config.Config) (lines []string) {
	text, _ := os.ReadFile(filepath.Join(dir, configFile))
	if former, _ := config.Parse(configFile, text); former != nil && current != nil {
		for _, change := range config.Diff(current, former) {
			lines = append(lines, change.String())
		}
	}
	return lines
}
