package hostcheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/testkit/dnstest"
	"github.com/skeinlb/skein/node/parent"
)

const site = "site \"http://a.test\" { servers = \"192.0.2.1:80\" }\n"

// fakeHost has the texts of a host's files, and stands in for its service and its agent.
type fakeHost struct {
	node, conf string
	startError error
	obstacles  []parent.Obstacle // of the configuration
	plan       *document.Plan
	planError  error // Without it and without plan, no agent runs.
}

func (h fakeHost) CheckStart(context.Context, *config.Node) error { return h.startError }

func (h fakeHost) Obstacles(_ context.Context, _ *config.Node, c *config.Config) []parent.Obstacle {
	if c == nil {
		return nil
	}
	return slices.Clone(h.obstacles)
}

func (h fakeHost) Node(context.Context) (*document.NodeReport, error) {
	if h.plan == nil && h.planError == nil {
		return nil, fs.ErrNotExist
	}
	return &document.NodeReport{}, nil
}

func (h fakeHost) Config(context.Context) (*document.ConfigDocument, error) {
	return &document.ConfigDocument{Text: cmp.Or(h.conf, site)}, nil
}

func (h fakeHost) Plan(context.Context, document.PlanRequest) (*document.Plan, error) {
	return h.plan, h.planError
}

// check writes the files, and checks the host.
func (h fakeHost) check(t *testing.T) (Checker, *Report) {
	dir := t.TempDir()
	c := Checker{NodeFile: dir + "/node.hcl", IsRoot: true, UsesDNS: true, Service: h, Agent: h}
	text := fmt.Appendf(nil, "name = \"lb1\"\nadvertise = \"127.0.0.1\"\ndata_dir = %q\nconfiguration = %q\n%s\n", dir, dir+"/edge.hcl", h.node)
	written := errors.Join(os.WriteFile(c.NodeFile, text, 0o600), os.WriteFile(dir+"/edge.hcl", []byte(cmp.Or(h.conf, site)), 0o600))
	r, err := c.Check(t.Context())
	if err := errors.Join(written, err); err != nil {
		t.Fatal(err)
	}
	return c, r
}

// wantFinding checks that there is one finding with that text, or none for "".
func wantFinding(t *testing.T, found config.Diagnostics, text string) {
	t.Helper()
	if got := fmt.Sprint([]config.Diagnostic(found)); len(found) != min(len(text), 1) || !strings.Contains(got, text) {
		t.Errorf("got %s, want %q", got, text)
	}
}

func TestFindingsInTheHostsOwnFilesAndInFilesForAnyHost(t *testing.T) {
	typo := fmt.Sprintf("site \"http://a.test\" { servers = \"apq.test.:80\" }\nresolver { servers = %q }\n", dnstest.Start(t).Addr)
	vip := site + "vip \"v\" {\naddress = \"192.0.2.10/24\"\ninterface = \"typo0\"\n}\n"
	const same = "the same"
	for name, c := range map[string]struct {
		host        fakeHost
		own, asFile string
	}{
		"healthy":              {fakeHost{node: `interface = "lo"`}, "", same},
		"wrong node.hcl":       {fakeHost{node: "prot = 1"}, "node.hcl:5:1: error", same},
		"wrong configuration":  {fakeHost{conf: "sight {}"}, "edge.hcl:1:1: error", same},
		"no start":             {fakeHost{startError: fs.ErrPermission}, "error: skein.service cannot start", same},
		"interface":            {fakeHost{node: `interface = "typo0"`}, `node.hcl:5:13: warning: this host has no interface "typo0"`, same},
		"interface of a VIP":   {fakeHost{conf: vip}, `edge.hcl:2:1: warning: this host has no interface "typo0"`, same},
		"name":                 {fakeHost{conf: typo}, "warning: cannot resolve apq.test", same},
		"name on a witness":    {fakeHost{conf: typo, node: `role = "witness"`}, "", "cannot resolve"},
		"certificate":          {fakeHost{conf: "site \"a.test\" {\ncertificates = \"c\"\nservers = \"192.0.2.1:80\"\n}"}, `warning: this host's files have no certificate "c"`, ""},
		"refused path":         {fakeHost{obstacles: []parent.Obstacle{{Path: "/x", Err: fs.ErrPermission}}}, "error: skein.service cannot use /x", "warning: skein.service cannot use /x"},
		"optional path":        {fakeHost{obstacles: []parent.Obstacle{{Path: "/x", Err: fs.ErrNotExist, MayAppear: true}}}, "warning: skein.service cannot use /x", ""},
		"outage":               {fakeHost{plan: &document.Plan{Outages: []string{"no server"}}}, "error: a reload would be refused: this would take a service down: no server", ""},
		"refusal":              {fakeHost{planError: &document.Error{Message: "too new"}}, "error: a reload would be refused: too new", ""},
		"no cluster yet":       {fakeHost{planError: &document.Error{Forming: true}}, "", ""},
		"warning of the agent": {fakeHost{plan: &document.Plan{Warnings: []document.Diagnostic{{Severity: "warning", Summary: "odd"}}}}, "warning: odd", ""},
	} {
		t.Run(name, func(t *testing.T) {
			checker, r := c.host.check(t)
			wantFinding(t, r.Found, c.own)
			ofNode := checker.File(t.Context(), checker.NodeFile, r.text, false)
			ofConf := checker.File(t.Context(), "edge.hcl", []byte(cmp.Or(c.host.conf, site)), false)
			wantFinding(t, append(ofNode.Found, ofConf.Found...), strings.Replace(c.asFile, same, c.own, 1))
		})
	}
}

func TestAnEmptyConfigurationIsAnErrorAtItsPath(t *testing.T) {
	_, r := fakeHost{conf: "\n"}.check(t)
	wantFinding(t, r.Found, "node.hcl:4:18: error")
}

func TestAReloadWarnsOnlyOfPathsThatAreNeeded(t *testing.T) {
	c, r := fakeHost{obstacles: []parent.Obstacle{{Path: "/log", Err: fs.ErrNotExist}, {Path: "/socket", Err: fs.ErrNotExist, MayAppear: true}}}.check(t)
	wantFinding(t, c.AfterReload(t.Context(), r.Node), "warning: skein.service cannot use /log")
}

func TestHarmIsAnErrorOnlyInAStrictCluster(t *testing.T) {
	harmful := &document.Plan{Effect: &document.Effect{Groups: []document.EffectGroup{{Kind: document.EffectRefused}}}}
	for more, want := range map[string]string{"": "", "changes { strict = true }\n": "error: a reload would be refused"} {
		_, r := fakeHost{conf: site + more, plan: harmful}.check(t)
		wantFinding(t, r.Found, want)
	}
}

func TestAHookThatNamesNoneOfSeveralVIPsGetsAWarning(t *testing.T) {
	const hook, one = "hook \"vpn\" {\nactive = [\"/bin/true\"]\n%s\n}", "vip %q {\naddress = \"192.0.2.%d/24\"\n%s\n}\n"
	for _, c := range []struct {
		vips                 int
		inHook, inVIP, found string
	}{
		{2, "", "", `node.hcl:5:1: warning: hook "vpn" names no vip`},
		{2, `vip = "v1"`, "", ""},
		{2, "", `group = "g"`, ""},
		{1, "", "", ""},
	} {
		h := fakeHost{node: fmt.Sprintf(hook, c.inHook)}
		for i := range c.vips {
			h.conf += fmt.Sprintf(one, fmt.Sprint("v", i), 10+i, c.inVIP)
		}
		_, r := h.check(t)
		wantFinding(t, r.Found, c.found)
	}
}
