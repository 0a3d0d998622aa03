package offline

import (
	"bytes"
	"fmt"
	"path/filepath"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/admin/inputfile"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
)

// formatDirectory is `skein fmt` for each file of dir. It writes none if one has a mistake.
func (c *Commands) formatDirectory(dir string, write, check, diff bool) error {
	files, err := inputfile.Files(dir)
	if err != nil {
		return advice.Explain(fmt.Errorf("read the configuration: %w", err))
	}
	var (
		formatted []config.File
		found     config.Diagnostics
		changed   []int
	)
	name := func(i int) string { return filepath.Join(dir, files[i].Name) }
	for i, f := range files {
		out, more := config.Format(name(i), f.Text)
		formatted, found = append(formatted, config.File{Name: f.Name, Text: out}), append(found, more...)
		if !bytes.Equal(out, f.Text) {
			changed = append(changed, i)
		}
	}
	if found.HasErrors() {
		c.PrintFound(found)
		return advice.Errorf("", "%s; nothing was changed", draw.Mistakes(dir, found))
	}
	whole, err := config.JoinFiles(formatted)
	for _, i := range changed {
		if write && err == nil {
			err = session.ReplaceFile(name(i), formatted[i].Text)
		}
	}
	if err != nil {
		return advice.Explain(err)
	}
	err = c.Present(term.View{
		Doc: fmtDoc{File: dir, Formatted: changed == nil, Text: string(whole)},
		Draw: func(bool) {
			if !write && !check && !diff {
				c.Out.Write(whole)
				return
			}
			for _, i := range changed {
				c.drawFmt(name(i), files[i].Text, formatted[i].Text, write, check, diff)
			}
		},
		Names: func() []string { return term.Names(changed, name) },
	})
	if err == nil && (check || diff) && changed != nil {
		return term.Silent(term.ExitDifference)
	}
	return err
}
