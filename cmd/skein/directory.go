package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/advice"
	"github.com/skeinlb/skein/internal/base/inputfile"
)

// formatDirectory is `skein fmt` for each file of dir. It writes none if one has a mistake.
func (c *cli) formatDirectory(dir string, write, check, diff bool) error {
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
		return advice.Errorf("", "%s; nothing was changed", mistakes(dir, found))
	}
	whole, err := config.JoinFiles(formatted)
	for _, i := range changed {
		if write && err == nil {
			err = replaceFile(name(i), formatted[i].Text)
		}
	}
	if err != nil {
		return advice.Explain(err)
	}
	err = c.show(term.View{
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

// writeFiles writes the files of a stored text into dir, which must be new or empty.
func writeFiles(dir string, text []byte) ([]string, error) {
	if there, _ := os.ReadDir(dir); len(there) > 0 { // Other errors show when the files are written.
		return nil, advice.Errorf("name a new directory", "%s is not empty", dir)
	}
	files := config.SplitFiles(text)
	if files == nil {
		files = []config.File{{Name: "skein.hcl", Text: text}}
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, advice.Explain(err)
	}
	root, err := os.OpenRoot(dir) // No stored name leads out of it.
	if err != nil {
		return nil, advice.Explain(err)
	}
	defer root.Close()
	var written []string
	for _, f := range files {
		if err := cmp.Or(root.MkdirAll(filepath.Dir(f.Name), 0o755), root.WriteFile(f.Name, f.Text, 0o644)); err != nil {
			return nil, advice.Explain(err)
		}
		written = append(written, filepath.Join(dir, f.Name))
	}
	return written, nil
}
