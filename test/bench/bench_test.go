//go:build e2e

package main

import (
	"bytes"
	"encoding/xml"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/internal/testkit/testbinary"
	_ "github.com/skeinlb/skein/node" // what the binary is made of: when it changes, a cached result is none
	"github.com/skeinlb/skein/test/bench/load"
)

// rounds makes samples of which HAProxy's are 10 us of CPU, a rate of 1000 and a p99 of 1 ms, and skein's these shares of it.
func rounds(cpu, rate, p99 float64) (all []sample) {
	for round := range 3 {
		slow := 1 + float64(round) // the machine is slower and slower, for everybody
		for _, proxy := range []string{"haproxy", "skein", "nginx"} {
			c, r, p := cpu, rate, p99
			if proxy != "skein" {
				c, r, p = 1, 1, 1
			}
			n := uint64(math.Round(100_000 * r))
			all = append(all,
				sample{Proxy: proxy, Round: round + 1, Kind: "closed", Result: load.Result{Requests: n, Seconds: slow,
					CPU: map[string]float64{"proxy": float64(n) * 1e-5 * c * slow}}},
				sample{Proxy: proxy, Round: round + 1, Kind: "fixed", Result: load.Result{Requests: 1, Seconds: 1, P99us: 1000 * p * slow}})
		}
	}
	return all
}

// The machine may become slower during a run, so ratios are taken within rounds.
func TestRatiosAreTakenWithinRounds(t *testing.T) {
	s := summarize("row", 64, rounds(.65, 1.2, .9)).Proxies["skein"]
	for want, got := range map[float64]spread{.65: s.CPURatio, 1.2: s.RateRatio, .9: s.P99Ratio} {
		if got.Max-got.Min > 1e-9 || math.Abs(got.Median-want) > 1e-4 {
			t.Errorf("the ratio is %+v, want %v in all rounds", got, want)
		}
	}
}

func TestARowNotesWhatItsFiguresHide(t *testing.T) {
	if notes := summarize("row", 64, rounds(.5, 2, .5)).Notes; notes != nil {
		t.Errorf("a clean row has the notes %q", notes)
	}
	all := rounds(.65, 1.09, .9)
	i := slices.IndexFunc(all, func(s sample) bool { return s.Proxy == "skein" })
	all[i].Errors, all[i].Unlogged = 2, 3
	const want = "| the load limits the rate: skein used 0.71 of its processor, HAProxy 1.00; " +
		"2 requests failed or were late; 3 log lines were dropped |\n"
	if got := summarize("row", 64, all).line(); !strings.HasSuffix(got, want) {
		t.Errorf("the row is %q, want it to end with %q", got, want)
	}
}

func TestQuantiles(t *testing.T) {
	for _, c := range []struct {
		of   []float64
		q    float64
		want float64
	}{{nil, .5, 0}, {[]float64{3}, .5, 3}, {[]float64{3, 1}, .5, 2}, {[]float64{5, 1, 3}, .5, 3}, {[]float64{1, 2, 3, 4, 5}, .25, 2}, {[]float64{2, 1}, 1, 2}} {
		if got := quantile(c.of, c.q); got != c.want {
			t.Errorf("quantile %v of %v is %v, want %v", c.q, c.of, got, c.want)
		}
	}
}

// Every row has a title of its own, and asks for what the origin knows.
func TestRowsAreWhole(t *testing.T) {
	all := rows()
	titles := map[string]bool{}
	for _, r := range all {
		if titles[r.title()] {
			t.Errorf("%s stands there twice", r.title())
		}
		titles[r.title()] = true
		for _, q := range r.requests {
			if !strings.HasSuffix(q, "\r\n\r\n") || strings.Count(q, "\r\n\r\n") != 1 || !regexp.MustCompile(`^(GET|POST) \S*/[bt]\d+(\?close)? HTTP/1.1\r\nHost: \S+\r\n`).MatchString(q) {
				t.Errorf("%s asks %q", r.title(), q)
			}
		}
	}
}

// Pictures are well-formed and show every row and curve.
func TestPictures(t *testing.T) {
	f := figures{Machine: &machine{}, Rows: []result{
		summarize("small & quick", 64, rounds(.65, 1.2, .9)), summarize("slow", 8, rounds(9, .1, 9)),
		summarize("reported", 1, rounds(1, 1, 1)), summarize("CPU only", 1, rounds(1, 1, 1)[:6])}}
	c := curves{Machine: &machine{}}
	for _, g := range growths {
		line := curve{Name: g.name, Axis: g.axis}
		for _, x := range g.at {
			us := map[string]spread{}
			for _, p := range []string{"haproxy", "skein", "nginx"} {
				us[p] = spreadOf([]float64{10 + float64(x)/100})
			}
			line.Points = append(line.Points, point{x, us})
		}
		c.Curves = append(c.Curves, line)
	}
	for name, picture := range map[string]string{"ratios": drawRatios(f), "curves": drawCurves(c)} {
		var shown strings.Builder
		d := xml.NewDecoder(strings.NewReader(picture))
		for {
			tok, err := d.Token()
			if err == io.EOF {
				break
			}
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if text, ok := tok.(xml.CharData); ok {
				shown.Write(text)
			}
		}
		if strings.Contains(picture, "NaN") || strings.Contains(picture, "Inf") {
			t.Errorf("%s shows what is no number", name)
		}
		want := []string{"small & quick : 64", "slow : 8", "9.00 \u2192", "HAProxy"}
		if name == "curves" {
			want = []string{"Connections", "Routes by host", "Routes by path", "Servers", "10,000"}
		}
		for _, w := range want {
			if !strings.Contains(shown.String(), w) {
				t.Errorf("%s does not show %q", name, w)
			}
		}
	}
}

// build makes the binary that is measured and the one that measures.
func build(t *testing.T) (skein, bench string) {
	t.Helper()
	bench = filepath.Join(t.TempDir(), "bench")
	cmd := exec.Command("go", "build", "-o", bench, ".")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build the benchmark: %v\n%s", err, out)
	}
	return testbinary.Path(t), bench
}

// lacking is what of a peer is not on this machine.
func lacking(peer string) string {
	for _, path := range map[string][]string{
		"haproxy": {"/usr/sbin/haproxy"},
		"nginx":   {"/usr/sbin/nginx", "/usr/lib/nginx/modules/ngx_stream_module.so"},
	}[peer] {
		if _, err := os.Stat(path); err != nil {
			return path
		}
	}
	return ""
}

// Who measures one thing keeps the figures of the others, whose raw rounds lie elsewhere.
func TestAPageKeepsWhatIsNotMeasured(t *testing.T) {
	m := &machine{}
	dir := t.TempDir()
	old := page(figures{}, curves{Machine: m}, idleFigures{Machine: m}, "")
	if err := os.WriteFile(filepath.Join(dir, "README.md"), []byte(old), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := redraw(dir); err != nil {
		t.Fatal(err)
	}
	if now, err := os.ReadFile(filepath.Join(dir, "README.md")); err != nil || string(now) != old {
		t.Errorf("%v, the page is now\n%s\nand was\n%s", err, now, old)
	}
}

// The three take their configurations, in every form that the benchmark gives them; skein's is in canonical form.
func TestConfigurationsAreTaken(t *testing.T) {
	skein := testbinary.Path(t)
	certs, err := certificates()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]map[string]map[string]string{"rows": files()}
	for _, g := range growths {
		if g.files != nil {
			all[g.name] = g.files(3)
		}
	}
	for what, files := range all {
		for _, p := range peers(installed(skein)) {
			cmd, err := p.prepare(filepath.Join(t.TempDir(), p.name), files[p.name], certs, 1)
			if err != nil {
				t.Fatal(err)
			}
			switch p.name {
			case "skein":
				cmd.Args = []string{skein, "check", "skein.hcl"}
			case "haproxy":
				cmd.Args = append(cmd.Args, "-c")
			case "nginx":
				cmd.Args = append(cmd.Args, "-t")
			}
			if lack := lacking(p.name); lack != "" {
				t.Logf("%s is not installed (scripts/packages installs it); its configurations are not checked", lack)
				continue
			}
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%s, %s: %v\n%s", what, p.name, err, out)
			}
		}
	}
	ours, err := filepath.Glob("peers/*.hcl")
	if err != nil || len(ours) == 0 {
		t.Fatalf("no configuration of skein: %v", err)
	}
	for _, file := range ours {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(skein, "fmt", "-")
		cmd.Stdin = bytes.NewReader(text)
		if out, err := cmd.Output(); err != nil || string(out) != string(text) {
			t.Errorf("%s is not in canonical form: %v\n%s", file, err, out)
		}
	}
}
