package main

import (
	"bytes"
	"cmp"
	"embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"github.com/skeinlb/skein/internal/lab"
)

//go:embed configs
var configs embed.FS

// programs are the paths of the balancers.
type programs struct{ skein, before, haproxy, nginx, caddy string }

// balancer is a column of the table.
type balancer struct {
	name    string
	program string
	args    string // The file follows them.
	file    string // It is in the directory configs.
	tuned   bool

	versionArg, version string

	lacks func(scenario) bool // It may be nil.
}

func (p programs) balancers(apps bool) ([]balancer, error) {
	all := []balancer{
		{name: "skein", program: p.skein, args: "run --data-dir data", file: "skein.hcl", versionArg: "version"},
		{name: "HAProxy", program: p.haproxy, args: "-db -f", file: "haproxy.cfg", versionArg: "-v"},
		{name: "tuned HAProxy", program: p.haproxy, args: "-db -f", file: "haproxy.cfg", versionArg: "-v", tuned: true},
		{name: "nginx", program: p.nginx, args: "-e stderr -p . -c", file: "nginx.conf", versionArg: "-v"},
		{name: "Caddy", program: p.caddy, args: "run --config", file: "Caddyfile", versionArg: "version"},
	}
	previous := all[0]
	previous.name, previous.program = "previous", p.before
	if apps {
		all = []balancer{all[0], previous, all[1], all[3]}
	} else if p.before != "" {
		all = []balancer{all[0], previous}
	}
	for i := range all {
		if err := all[i].find(); err != nil {
			return nil, fmt.Errorf("%s: %w (`make apps` and `make bench-servers` build and install what is needed)", all[i].name, err)
		}
	}
	return all, nil
}

// find sets the absolute path of the program, its version, and what that lacks.
func (b *balancer) find() error {
	cmd := exec.Command(b.program, b.versionArg)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return err
	}
	number := regexp.MustCompile(`\d+\.\d+\.\d+`).FindString(string(out))
	b.version = strings.TrimPrefix(b.name, "tuned ") + " " + number
	if commit := regexp.MustCompile(`^skein \S+\.([0-9a-f]{12}\S*)`).FindSubmatch(out); commit != nil {
		b.version += " at commit " + string(commit[1])
	}
	if b.name == "nginx" {
		v := make([]int, 3)
		if _, err := fmt.Sscanf(number, "%d.%d.%d", &v[0], &v[1], &v[2]); err != nil {
			return fmt.Errorf("read the version in %q: %w", out, err)
		}
		old := slices.Compare(v, []int{1, 29, 4}) < 0
		b.lacks = func(s scenario) bool { return s.sticky || s.sharedName || old && (s.http2 || s.named) }
	}
	b.program, err = filepath.Abs(cmd.Path)
	return err
}

// command writes the configuration for a scenario into dir.
func (b balancer) command(s scenario, servers []string, dir string) (*exec.Cmd, error) {
	app := cmp.Or(s.app, &application{})
	values := struct {
		Servers                                 []string
		Check                                   string
		Tuned, HTTP2, WebSockets, Named, Sticky bool
		Canary, SharedName, TLS, FastCGI, TCP   bool
	}{servers, "/healthz", b.tuned, s.http2, s.webSockets, s.named, s.sticky, s.canary, s.sharedName, s.tls, app.fastCGI, app.tcp}
	if s.costlyCheck {
		values.Check += fmt.Sprint("?work=", s.work)
	}
	if s.tls {
		pem := filepath.Join(dir, "site.pem")
		args := strings.Fields("req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost")
		if out, err := exec.Command("openssl", append(args, "-keyout", pem+".key", "-out", pem)...).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("make a certificate: %w: %s", err, out)
		}
	}
	var text bytes.Buffer
	if err := template.Must(template.ParseFS(configs, "configs/"+b.file)).Execute(&text, values); err != nil {
		return nil, err
	}
	path := filepath.Join(dir, b.file)
	cmd := lab.Command(b.program, append(strings.Fields(b.args), path)...)
	cmd.Dir, cmd.Env = dir, []string{"HOME=" + dir}
	return cmd, os.WriteFile(path, text.Bytes(), 0o600)
}
