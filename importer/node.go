package importer

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"slices"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/importer/draft"
)

// tasksOf returns the steps that the notes ask for, each once.
func tasksOf(notes []draft.Note) (tasks []string) {
	if slices.ContainsFunc(notes, func(n draft.Note) bool { return n.Kind == draft.Decide }) {
		tasks = append(tasks, "resolve the lines that are marked `decide`")
	}
	seen := map[string]bool{}
	for _, n := range notes {
		if n.Task && !seen[n.Way] {
			seen[n.Way] = true
			tasks = append(tasks, fmt.Sprintf("%s:%d: %s", n.File, n.Line, n.Way))
		}
	}
	return tasks
}

// AddNotes sorts further notes into the report, and adds their tasks.
func (res *Result) AddNotes(more []draft.Note) {
	var all draft.Notes
	for _, n := range slices.Concat(res.Notes, more) {
		all.Add(n)
	}
	ofNodes := res.Tasks[len(tasksOf(res.Notes)):]
	res.Notes = all.Sorted()
	res.Tasks = append(tasksOf(res.Notes), ofNodes...)
}

// writeNodes adds node.hcl of each host, and the tasks that complete it.
func (res *Result) writeNodes(d *draft.Draft, read func(path string) ([]byte, error)) {
	task := func(format string, values ...any) { res.Tasks = append(res.Tasks, fmt.Sprintf(format, values...)) }
	configuration := draft.HostDir + "/edge.hcl"
	if len(config.SplitFiles(res.Text)) > 1 {
		configuration = draft.HostDir
	}
	textOf := func(host string) []byte {
		text := []byte(d.WriteNode(host, configuration))
		if out, _ := config.Format("node.hcl", text); out != nil {
			return out
		}
		return text
	}
	first := textOf(cmp.Or(d.Node.Hosts...))
	res.NodeFiles = []File{{"node.hcl", first}}
	for _, host := range d.Node.Hosts {
		if text := textOf(host); !bytes.Equal(text, first) {
			res.NodeFiles = append(res.NodeFiles, File{"node.hcl." + host, text})
			task("on %s, use node.hcl.%[1]s as node.hcl", host)
		}
	}
	if d.Node.Members == nil {
		res.LacksMembers = true
		task("write each host's own address into `members` of node.hcl")
	}
	for _, path := range d.Node.CertificateFiles() {
		if _, err := read(path); os.IsNotExist(err) {
			task("copy %s to each host, or correct that path in node.hcl", path)
		}
	}
	task("make one secret with `openssl rand -hex 32`, and store it in %s on each host, with mode 600", draft.SecretFile)
	task("copy the files to %s on each host, and run `sudo skein check` there", draft.HostDir)
	if admin := d.Admin(); admin != "" {
		task("after the switch, open the dashboard with `sudo skein dashboard`. It replaces the statistics page, and listens on %s", admin)
	}
}
