package main

import (
	"bytes"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/node/service"
)

// says runs a command line, and checks that its output has every one of the texts.
func (w *world) says(line string, texts ...string) {
	w.t.Helper()
	out := w.run(line)
	for _, text := range texts {
		if !strings.Contains(out, text) {
			w.t.Errorf("%s does not say %q:\n%s", line, text, out)
		}
	}
}

func mustWrite(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

const ownNodeText = "name = \"lb1\"\ndata_dir = \"/srv/skein\"\nadvertise = \"127.0.0.1\"\n"

// changeLoops edits a setting of node.hcl that needs a new process.
func (w *world) changeLoops() {
	w.cluster.Nodes["lb1"].Set(func(n *apitest.World) { n.NeedsProcess = []string{"loops"} })
}

func TestAReloadChangesNoVersion(t *testing.T) {
	enterFiles(t)
	mustWrite(t, "own.hcl", ownNodeText)
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		w.change("nodes lb1")
		w.changeLoops()
		w.says("skein reload", "reloaded node.hcl", "exit 0")
		w.change("unready lb1 no memory")
		w.says("skein reload", "not reloaded", "exit 1")
		w.cluster.Nodes["lb1"].Set(func(n *apitest.World) { n.Unready = nil })

		w.change("installs v1.1.0 lb1") // The agent has not noticed it at the first command.
		for _, line := range []string{"skein reload", "skein reload --yes"} {
			w.says(line, "runs v1.0.0, and a reload would start the installed v1.1.0", "skein cluster upgrade", "exit 1")
		}
		w.change("disk lb1 v1.0.0")
		w.edit("lb1", func(r *document.NodeReport) { r.Program.Path = "/proc/self/exe" }) // It never notices.
		w.says("skein reload", "would start the installed v1.1.0", "exit 1")
	})
	if text, _ := os.ReadFile("own.hcl"); string(text) != ownNodeText {
		t.Errorf("node.hcl has changed:\n%s", text)
	}
}

// The new process runs, but cannot open a port or run a program that node.hcl names.
func TestAReloadNamesWhatTheHostCannotCarryOut(t *testing.T) {
	enterFiles(t)
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		w.change("nodes lb1")
		raise := func(code string) {
			w.edit("lb1", func(r *document.NodeReport) {
				r.Alarms = []document.Alarm{{Code: code, What: "cause of " + code, Hint: "remedy"}}
			})
		}
		for _, code := range []string{
			"admin_port_closed", "metrics_port_closed", "hook_cannot_run", "check_script_cannot_run",
		} {
			raise(code)
			w.says("skein reload", "reloaded node.hcl", "error: cause of "+code, "hint: remedy", "exit 2")
			w.says("skein reload -o json", `"code":"incomplete"`, "exit 2")
		}
		raise("disk_slow")
		w.says("skein reload", "exit 0")
	})
}

func TestADashboardThatFailsLeavesTheNodeFile(t *testing.T) {
	enterFiles(t)
	mustWrite(t, "own.hcl", ownNodeText)
	var ports [2]net.Listener
	for i := range ports {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		ports[i] = l
	}
	ports[1].Close()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		w.change("nodes lb1")
		w.cluster.Nodes["lb1"].Set(func(n *apitest.World) { n.ReloadError = errors.New("no memory") })
		for at, why := range map[string]string{
			"198.18.255.254:7943":    "does not have the address",
			ports[0].Addr().String(): "in use",
			ports[1].Addr().String(): "not reloaded",
		} {
			w.says("skein dashboard --config own.hcl --listen "+at, why, "exit 1")
			if text, _ := os.ReadFile("own.hcl"); string(text) != ownNodeText {
				t.Fatalf("--listen %s has changed node.hcl:\n%s", at, text)
			}
		}
	})
}

func TestAWrongNodeFileIsNamedAndMakesNoSecondCluster(t *testing.T) {
	t.Chdir(t.TempDir())
	dir, err := os.MkdirTemp("", "lb") // The path of a socket has to be short.
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	agent, err := net.Listen("unix", filepath.Join(dir, "skein.sock"))
	if err != nil {
		t.Fatal(err)
	}
	defer agent.Close()
	table, err := os.ReadFile("/proc/net/unix")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(table)) { // Other tests run agents too.
		if strings.Contains(line, dir) {
			mustWrite(t, "sockets", line)
		}
	}
	host := service.Host{File: "node.hcl", UsualDir: dir + "/usual", Sockets: "sockets"}
	good := strings.Replace(ownNodeText, "/srv/skein", dir+"/other", 1)
	for _, c := range []struct{ text, line, want string }{
		{good + "prot = 1\n", "status", "no agent on " + dir + "/other/skein.sock"},
		{good + "port = {\n", "reload", "not reloaded: no agent on " + dir + "/other/skein.sock"},
		{good + "prot = 1\n", "reload", "node.hcl has an error in line 4"},
		{good + "prot = 1\n", "status", "cannot start or reload: node.hcl has an error in line 4"},
		{good + "prot = 1\n", "cluster init --config node.hcl", "node.hcl has an error in line 4"},
		{good, "status", "has its data in " + dir + ":"},
		{good, "status --address 127.0.0.1", dir + "/other/cluster/node.crt"},
		{good, "cluster init --config node.hcl", "this host is a node already"},
	} {
		mustWrite(t, "node.hcl", c.text)
		var out bytes.Buffer
		command := (&world{t: t}).cli(&out, &out)
		command.Host = host
		if code := run(t.Context(), command, strings.Fields(c.line)); code == 0 || !strings.Contains(out.String(), c.want) || strings.Contains(out.String(), "no cluster yet") {
			t.Errorf("%s: exit %d, want %q:\n%s", c.line, code, c.want, &out)
		}
	}
}

func TestAReloadQuotesTheAgentsCauseAsItIs(t *testing.T) {
	for fault, want := range map[string]string{"unready": "not reloaded, and nothing has changed", "breaks": "lb1 was not reloaded with v1.0.0"} {
		synctest.Test(t, func(t *testing.T) {
			w := &world{t: t}
			w.change("nodes lb1")
			w.changeLoops()
			w.change(fault + " lb1 the kernel is not upgraded")
			w.says("skein reload", want, "the kernel is not upgraded", "exit 1")
		})
	}
}
