package hostcheck

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node/parent"
	"github.com/skeinlb/skein/node/service"
)

// startErrors returns what keeps the service from starting with this host's node.hcl, which is n.
func (c Checker) startErrors(ctx context.Context, n *config.Node) config.Diagnostics {
	err := c.Service.CheckStart(ctx, n)
	if err == nil {
		return nil
	}
	d := WarningAt(c.NodeFile, nil, c.NodeFile)
	d.Severity, d.Summary, d.Hint = config.Error, "skein.service cannot start", err.Error()
	return config.Diagnostics{d}
}

// PresentObstacles leaves out missing paths, for a file that may be meant for another host.
func (c Checker) PresentObstacles(ctx context.Context, n *config.Node, conf *config.Config) []parent.Obstacle {
	return slices.DeleteFunc(c.Service.Obstacles(ctx, n, conf), func(o parent.Obstacle) bool { return errors.Is(o.Err, fs.ErrNotExist) })
}

// unusablePaths returns a warning for each obstacle of such a file.
func (c Checker) unusablePaths(ctx context.Context, file string, text []byte, n *config.Node, conf *config.Config) (found config.Diagnostics) {
	for _, o := range c.PresentObstacles(ctx, n, conf) {
		found = append(found, pathWarning(file, text, o))
	}
	return found
}

// ownPathFindings returns the obstacles of a file that this host runs. Most of them are errors.
func ownPathFindings(file string, text []byte, obstacles []parent.Obstacle) (found config.Diagnostics) {
	for _, o := range obstacles {
		d := pathWarning(file, text, o)
		if !o.MayAppear {
			d.Severity = config.Error
		}
		found = append(found, d)
	}
	return found
}

// AfterReload warns of the paths that the service cannot use in the configuration of n.
func (c Checker) AfterReload(ctx context.Context, n *config.Node) (found config.Diagnostics) {
	if n.Configuration == "" || n.Role != config.Balancer {
		return nil
	}
	conf := service.Configuration(n)
	for _, o := range c.Service.Obstacles(ctx, nil, conf) {
		if !o.MayAppear {
			found = append(found, pathWarning(n.Configuration, conf.Text, o))
		}
	}
	return found
}

func pathWarning(file string, text []byte, o parent.Obstacle) config.Diagnostic {
	d := WarningAt(file, text, o.Path)
	d.Summary, d.Hint = "skein.service cannot use "+o.Path, o.Err.Error()
	if errors.Is(o.Err, fs.ErrNotExist) {
		d.Hint = "it or its directory does not exist on this host: create it, or correct the path"
	}
	return d
}

// WarningAt returns a warning at the first place where a file, or a directory's files, have a path.
func WarningAt(file string, text []byte, path string) config.Diagnostic {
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
