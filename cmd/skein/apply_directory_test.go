package main

import (
	"os"
	"testing"
	"testing/synctest"
)

// The command leaves the parse of a directory to the agent, and still shows what is wrong in it.
func TestApplyShowsTheFindingsOfADirectoryWithTheirLines(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("edge", 0o700); err != nil {
		t.Fatal(err)
	}
	site := func(more string) {
		mustWrite(t, "edge/a.hcl", "site \"http://a.test\" {\n  servers = [\"198.51.100.1:80\"]\n  "+more+"\n}\n")
	}
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		w.change("nodes lb1")
		site("")
		w.says("skein apply edge", "revision 1 is committed", "exit 0")
		site(`balance = "random"`)
		w.says("skein apply edge", "round_robin -> random", "revision 2 is committed", "exit 0")
		w.says("skein apply edge", "revision 2 is identical", "exit 0")
		site(`balanse = "first"`)
		w.says("skein apply edge", "edge/a.hcl:3", `balanse = "first"`, "exit 1")
		site(`balance = "least_conn"`)
		mustWrite(t, "edge/b.hcl", "list \"unused\" {} # a remark\n")
		w.says("skein apply edge --revision 1", "revision 1 is not the current one", "exit 5")
		w.says("skein apply edge", "edge/b.hcl:1", "# a remark", "revision 3 is committed", "exit 0")
	})
}
