package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/internal/importer"
	"github.com/skeinlb/skein/internal/importer/draft"
	"github.com/skeinlb/skein/internal/parent"
)

// serviceEnvironment has the user of agent and guard. No package contains it, so none resets it.
const serviceEnvironment = "/etc/default/skein"

// service is how this host runs skein.service.
type service struct {
	isActive           bool
	hasSwitch          bool   // The unit reads serviceEnvironment.
	user               string // in serviceEnvironment
	fallsBack          bool   // The agent may stay root.
	isInstalled        bool
	unitUser           string // in User=
	groups             []string
	hidden             map[string]string // It has directories, each with the setting that shows it.
	readOnly, writable []string          // by ProtectSystem and ReadWritePaths
	bound              []string          // The unit shows these paths in hidden directories.
}

func findService(ctx context.Context) service {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	properties, _ := exec.CommandContext(ctx, "systemctl", "show", "skein.service").Output() // Both may be missing.
	environment, _ := os.ReadFile(serviceEnvironment)
	return parseService(string(properties), string(environment))
}

func parseService(properties, environment string) service {
	values := map[string]string{}
	for line := range strings.Lines(properties + "\n" + environment) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		values[key] = strings.Trim(value, `"'`)
	}
	s := service{
		isActive:  slices.Contains([]string{"active", "activating", "reloading"}, values["ActiveState"]),
		hasSwitch: strings.Contains(properties, "EnvironmentFiles="+serviceEnvironment),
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

// options describes the agent that the service would start as a user.
func (s service) options(file, name string) (parent.Options, error) {
	o, err := parentOptions(file, name)
	for _, group := range s.groups {
		if g, err := user.LookupGroup(group); err == nil {
			group = g.Gid
		}
		if id, err := strconv.Atoi(group); err == nil {
			o.User.Groups = append(o.User.Groups, id)
		}
	}
	return o, err
}

// checkVisible returns an error if the unit hides a path.
func (s service) checkVisible(path string) error {
	for dir := path; dir != "/" && !slices.Contains(s.bound, dir); dir = filepath.Dir(dir) {
		if setting := s.hidden[dir]; setting != "" {
			return fmt.Errorf("it hides %s: move the file, or run `systemctl edit skein` and add [Service] %s", dir, setting)
		}
	}
	return nil
}

// checkSandbox returns an error if the unit hides a path or the target of its links, or makes it
// read-only although it is written.
func (s service) checkSandbox(path string, writes bool) error {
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

// obstacles returns the paths of n or conf that the service could not use. Either may be nil. Only
// root can try them as the service's user.
func (c *cli) obstacles(ctx context.Context, n *config.Node, conf *config.Config) (found []parent.Obstacle) {
	paths := parent.Paths(n, conf)
	if n != nil {
		paths = append(paths, parent.Path{Name: n.DataDir})
	}
	if len(paths) == 0 {
		return nil
	}
	s, own := c.service(ctx), n
	if own == nil {
		own, _ = c.host.read()
	}
	denied := map[string]parent.Obstacle{}
	if o, known := s.nextAgent(c.host.file, own); known {
		for _, obstacle := range parent.Obstacles(o, own, conf) {
			denied[obstacle.Path] = obstacle
		}
	}
	for _, p := range paths {
		if err := s.checkSandbox(p.Name, p.Writes() || p.Name == own.DataDir); err != nil {
			found = append(found, parent.Obstacle{Path: p.Name, Err: err})
		} else if obstacle, is := denied[p.Name]; is {
			found = append(found, obstacle)
		}
	}
	return found
}

// service returns how this host runs skein. Without a unit, as in a container, the command has the
// environment of the agent.
func (c *cli) service(ctx context.Context) service {
	if !c.ownsProcess {
		return parseService("", "")
	}
	s := findService(ctx)
	if name := c.Env(rights.UserEnv); name != "" && !s.isInstalled {
		s.user, s.fallsBack = name, c.mayStayRoot()
	}
	return s
}

// nextAgent describes the agent of the next start, if this process can try its rights.
func (s service) nextAgent(file string, n *config.Node) (o parent.Options, known bool) {
	o, err := s.options(file, s.user)
	if err != nil || !rights.Has(rights.OtherUsers) || s.unitUser != "" || o.User.UID == 0 && !s.isInstalled {
		return o, false
	}
	if s.fallsBack && o.User.UID != 0 && whyStaysRoot(o, n) != nil {
		o, err = s.options(file, "root")
	}
	return o, err == nil
}

// startErrors returns what keeps the service from starting with this host's node.hcl, which is n.
func (c *cli) startErrors(ctx context.Context, n *config.Node) config.Diagnostics {
	o, known := c.service(ctx).nextAgent(c.host.file, n)
	if !known || o.User.UID == 0 {
		return nil
	}
	err := cmp.Or(parent.CheckStart(o, n), parent.CheckNodeFile(o))
	if err == nil {
		return nil
	}
	d := warningAt(c.host.file, nil, c.host.file)
	d.Severity, d.Summary, d.Hint = config.Error, "skein.service cannot start", err.Error()
	return config.Diagnostics{d}
}

// presentObstacles leaves out missing paths, for a file that may be meant for another host.
func (c *cli) presentObstacles(ctx context.Context, n *config.Node, conf *config.Config) []parent.Obstacle {
	return slices.DeleteFunc(c.obstacles(ctx, n, conf), func(o parent.Obstacle) bool { return errors.Is(o.Err, fs.ErrNotExist) })
}

// unusablePaths returns a warning for each obstacle of such a file.
func (c *cli) unusablePaths(ctx context.Context, file string, text []byte, n *config.Node, conf *config.Config) (found config.Diagnostics) {
	for _, o := range c.presentObstacles(ctx, n, conf) {
		found = append(found, pathWarning(file, text, o))
	}
	return found
}

func pathWarning(file string, text []byte, o parent.Obstacle) config.Diagnostic {
	d := warningAt(file, text, o.Path)
	d.Summary, d.Hint = "skein.service cannot use "+o.Path, o.Err.Error()
	if errors.Is(o.Err, fs.ErrNotExist) {
		d.Hint = "it or its directory does not exist on this host: create it, or correct the path"
	}
	return d
}

// warningAt returns a warning at the first place where a file, or a directory's files, have a path.
func warningAt(file string, text []byte, path string) config.Diagnostic {
	files := config.SplitFiles(text)
	if len(files) == 0 {
		files = []config.File{{Text: text}}
	}
	for _, f := range files {
		for i, line := range bytes.Split(f.Text, []byte("\n")) {
			if before, _, ok := bytes.Cut(line, []byte(path)); ok && !bytes.Contains(before, []byte("#")) {
				pos := config.Pos{File: filepath.Join(file, f.Name), Line: i + 1, Column: len(bytes.Runes(before)) + 1}
				return config.Diagnostic{Severity: config.Warning, Pos: pos, Width: len(path), Line: strings.TrimRight(string(line), "\r")}
			}
		}
	}
	return config.Diagnostic{Severity: config.Warning, Pos: config.Pos{File: file, Line: 1, Column: 1}}
}

// pathNotes is unusablePaths for the result of an import, with the places in the original files.
func (c *cli) pathNotes(ctx context.Context, files []importer.File, res *importer.Result) (notes []draft.Note) {
	conf, _ := config.ParseFile("", res.Text) // The report has its errors.
	found := c.presentObstacles(ctx, nil, conf)
	for _, h := range res.Hosts {
		const required = "members = [\"192.0.2.1\"]\nsecret_file = \"/etc/skein/cluster.secret\"\n"
		n, _ := config.ParseNode(h.Name, append([]byte(required), h.Text...))
		found = append(found, c.presentObstacles(ctx, n, nil)...)
	}
	for _, o := range found {
		note := draft.Note{Kind: draft.Changed, What: o.Path, Why: "skein.service cannot use this path", Way: o.Err.Error()}
		in := max(0, slices.IndexFunc(files, func(f importer.File) bool { return bytes.Contains(f.Data, []byte(o.Path)) }))
		note.File, note.Line = files[in].Name, warningAt("", files[in].Data, o.Path).Pos.Line
		if !slices.ContainsFunc(notes, func(n draft.Note) bool { return n.What == o.Path }) {
			notes = append(notes, note)
		}
	}
	return notes
}
