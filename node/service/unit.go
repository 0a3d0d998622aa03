package service

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/node/parent"
)

// unit is how this host runs skein.service.
type unit struct {
	isActive           bool
	hasSwitch          bool   // The unit reads EnvironmentFile.
	user               string // in EnvironmentFile
	fallsBack          bool   // The agent may stay root.
	isInstalled        bool
	unitUser           string // in User=
	groups             []string
	hidden             map[string]string // It has directories, each with the setting that shows it.
	readOnly, writable []string          // by ProtectSystem and ReadWritePaths
	bound              []string          // The unit shows these paths in hidden directories.
}

// unit returns how this host runs skein. Without an installed unit, as in a container, the command
// has the environment of the agent.
func (h Host) unit(ctx context.Context) unit {
	if h.system == nil {
		return parseUnit("", "")
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	properties, _ := h.system.systemctl(ctx, "show", "skein.service") // Both may be missing.
	environment, _ := os.ReadFile(h.system.environmentFile)
	u := parseUnit(properties, string(environment))
	if own := h.system.ownUnit(); own.user != "" && !u.isInstalled {
		u.user, u.fallsBack = own.user, own.fallsBack
	}
	return u
}

// ownUnit returns what the environment of this process asks for. Its user may be empty.
func (s *system) ownUnit() unit {
	return unit{user: s.getenv(rights.UserEnv), fallsBack: s.getenv(parent.FallbackEnv) == "root"}
}

func parseUnit(properties, environment string) unit {
	values := map[string]string{}
	for line := range strings.Lines(properties + "\n" + environment) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		values[key] = strings.Trim(value, `"'`)
	}
	s := unit{
		isActive:  slices.Contains([]string{"active", "activating", "reloading"}, values["ActiveState"]),
		hasSwitch: strings.Contains(properties, "EnvironmentFiles="+EnvironmentFile),
		user:      cmp.Or(values[rights.UserEnv], "root"),
		groups:    strings.Fields(values["SupplementaryGroups"]),
		hidden:    map[string]string{},

		fallsBack: values[parent.FallbackEnv] == "root", isInstalled: values["LoadState"] == "loaded",
	}
	if values["User"] != "root" {
		s.unitUser = values["User"]
	}
	for mount := range strings.FieldsSeq(values["BindPaths"] + " " + values["BindReadOnlyPaths"]) {
		if parts := strings.Split(mount, ":"); len(parts) > 1 {
			s.bound = append(s.bound, parts[1])
		}
	}
	hide := func(setting string, dirs ...string) {
		for _, dir := range dirs {
			s.hidden[dir] = setting
		}
	}
	switch {
	case !s.isInstalled: // The file may be for `skein run`, where /home and /tmp are usual.
		hide("ProtectHome=read-only", "/root")
	case values["ProtectHome"] == "yes", values["ProtectHome"] == "tmpfs":
		hide("ProtectHome=read-only", "/root", "/home", "/run/user")
	}
	system := []string{"/usr", "/boot", "/efi"}
	s.readOnly = map[string][]string{"yes": system, "full": append(system, "/etc")}[values["ProtectSystem"]]
	for path := range strings.FieldsSeq(values["ReadWritePaths"]) {
		s.writable = append(s.writable, strings.TrimLeft(path, "-+"))
	}
	if values["PrivateTmp"] == "yes" {
		hide("PrivateTmp=false", "/tmp", "/var/tmp")
	}
	return s
}

// checkVisible returns an error if the unit hides a path.
func (s unit) checkVisible(path string) error {
	for dir := path; dir != "/" && !slices.Contains(s.bound, dir); dir = filepath.Dir(dir) {
		if setting := s.hidden[dir]; setting != "" {
			return fmt.Errorf("it hides %s: move the file, or run `systemctl edit skein` and add [Service] %s", dir, setting)
		}
	}
	return nil
}

// checkSandbox returns an error if the unit hides a path or the target of its links, or makes it
// read-only although it is written.
func (s unit) checkSandbox(path string, writes bool) error {
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		dir, _ := filepath.EvalSymlinks(filepath.Dir(path)) // A missing one has no links to follow.
		target = filepath.Join(cmp.Or(dir, filepath.Dir(path)), filepath.Base(path))
	}
	for dir := target; writes && dir != "/" && !slices.Contains(s.writable, dir); dir = filepath.Dir(dir) {
		if slices.Contains(s.readOnly, dir) {
			return fmt.Errorf("it makes %s read-only: move the file, or run `systemctl edit skein` and add [Service] ReadWritePaths=%s", dir, filepath.Dir(target))
		}
	}
	return cmp.Or(s.checkVisible(path), s.checkVisible(target))
}
