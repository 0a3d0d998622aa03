package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/test/bench/visit"
)

// lineLab has the proxies on one host, with their defaults, and the visitors on another one. Both
// hosts have the site.
type lineLab struct {
	proxy, far *lab.Host
	peers      []*peer // The first is skein.
	browser    visit.Browser
}

// runLines measures how long visitors wait over lines with delay, a rate and loss.
func runLines(o options) error {
	made, err := newMachine(o)
	if err != nil {
		return err
	}
	made.Control, made.Length = "cubic, unless a row names another", "one visit"
	dir, err := os.MkdirTemp("", "skein-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	world, err := lab.New(slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	defer world.Close()
	l := &lineLab{}
	if l.peers, err = linePeers(o, made); err != nil {
		return err
	}
	if err := l.boot(world, dir); err != nil {
		return err
	}
	var t table
	if err := errors.Join(l.addTimes(&t, o), l.addRoundTrips(&t, o)); err != nil {
		return err
	}
	rest, _ := machineTime(func() error { time.Sleep(time.Second); return nil })
	made.end([]float64{rest.busy / rest.wall})
	return o.keep("lines.md", "Far clients and servers", &t, made)
}

// linePeers returns the proxies that take part.
func linePeers(o options, made *machine) ([]*peer, error) {
	takesPart := func(name string) bool { return name == "skein" || o.peers.MatchString(name) }
	for name, path := range map[string]*string{"skein": &o.skein, "haproxy": &o.haproxy, "nginx": &o.nginx, "caddy": &o.caddy} {
		if !takesPart(name) {
			continue
		}
		found, err := exec.LookPath(*path)
		if err == nil {
			*path, err = filepath.Abs(found)
		}
		if err != nil {
			return nil, fmt.Errorf("%w (`make bench` builds and installs what is needed)", err)
		}
	}
	made.Versions = append(made.Versions, "Caddy "+output(o.caddy, "version"), output("sh", "-c", "chromium --version 2>/dev/null"))
	usual := peers(o.programs)
	caddy := &peer{name: "caddy", base: 8400, args: func(string, int) []string { return []string{o.caddy, "run"} }}
	all := []*peer{usual[1], usual[0], usual[2], caddy}
	return slices.DeleteFunc(all, func(p *peer) bool { return !takesPart(p.name) }), nil
}

func (l *lineLab) boot(world *lab.World, dir string) (err error) {
	if l.proxy, err = siteHost(world, "proxy"); err != nil {
		return err
	}
	if l.far, err = siteHost(world, "far"); err != nil {
		return err
	}
	certs, err := certificates()
	if err != nil {
		return err
	}
	pair, err := tls.X509KeyPair([]byte(certs["ecdsa.pem"]), []byte(certs["ecdsa.pem"]))
	if err != nil {
		return err
	}
	key := sha256.Sum256(pair.Leaf.RawSubjectPublicKeyInfo)
	l.browser = visit.Browser{Host: l.far, Dir: dir, Key: base64.StdEncoding.EncodeToString(key[:])}
	for _, p := range l.peers {
		if err := l.start(p, filepath.Join(dir, p.name), certs); err != nil {
			return fmt.Errorf("start %s: %w", p.name, err)
		}
	}
	return nil
}

// siteHost adds a host that serves the site. Its TCP learns nothing from earlier connections.
func siteHost(world *lab.World, name string) (*lab.Host, error) {
	h, err := world.AddHost(name)
	if err != nil {
		return nil, err
	}
	listener, err := h.Listen("tcp4", fmt.Sprint(":", originPort))
	if err != nil {
		return nil, err
	}
	go func() { _ = visit.Site().Serve(listener) }() // It ends with the host.
	return h, errors.Join(h.Sysctl("net.ipv4.tcp_no_metrics_save", "1"), h.Sysctl("net.ipv4.tcp_congestion_control", congestion))
}

// start runs a proxy, and waits until it listens.
func (l *lineLab) start(p *peer, dir string, certs map[string]string) error {
	file := map[string]string{"skein": "skein.hcl", "haproxy": "haproxy.cfg", "nginx": "nginx.conf", "caddy": "Caddyfile"}[p.name]
	text := strings.NewReplacer("%proxy%", l.proxy.Addr.String(), "%far%", l.far.Addr.String()).Replace(peerFile("lines/" + file))
	cmd, err := p.prepare(dir, map[string]string{file: text}, certs, 1)
	if err != nil {
		return err
	}
	var log bytes.Buffer
	cmd.Env, cmd.Stderr = append(cmd.Env, "HOME="+dir), &log
	process, err := l.proxy.Start(cmd)
	if err != nil {
		return err
	}
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		if c, err := l.proxy.Dial(context.Background(), "tcp4", l.addr(p.base)); err == nil {
			return c.Close()
		}
	}
	process.Kill()
	return fmt.Errorf("it does not listen:\n%s", &log)
}

func (l *lineLab) addr(port int) string { return fmt.Sprintf("%v:%d", l.proxy.Addr, port) }

func (p *peer) speaks(v visit.Version) bool { return v != visit.HTTP3 || !slices.Contains(p.not, quic) }

func (l *lineLab) addHead(t *table, first string, last ...string) {
	var columns []string
	for _, p := range l.peers {
		columns = append(columns, p.name)
	}
	columns = append(columns, last...)
	t.add("| %s | %s |\n|---|%s\n", first, strings.Join(columns, " | "), strings.Repeat("--:|", len(columns)))
}

func (l *lineLab) addTimes(t *table, o options) error {
	l.addHead(t, "milliseconds: median [least..most]", "skein to the best peer")
	for _, r := range lineRows() {
		if !o.rows.MatchString(r.title()) {
			continue
		}
		times, err := l.byTurns(r, o.rounds)
		if err != nil {
			return fmt.Errorf("%s: %w", r.title(), err)
		}
		t.add("| %s |", r.title())
		best := math.Inf(1)
		for i, ms := range times {
			if len(ms) == 0 {
				if l.peers[i].speaks(r.version) {
					t.add(" failed")
				}
				t.add(" |")
				continue
			}
			t.add(" %.0f [%.0f..%.0f] |", median(ms), slices.Min(ms), slices.Max(ms))
			if i > 0 {
				best = min(best, median(ms))
			}
		}
		if !math.IsInf(best, 1) {
			t.add(" %.2f", median(times[0])/best)
		}
		t.add(" |\n")
	}
	return nil
}

// byTurns returns the milliseconds of each peer. Within a round all lose the same packets, because
// the place of the first loss changes the time more than the proxy does. A peer that fails has no
// times in this row. Only a failure of skein ends the run.
func (l *lineLab) byTurns(r lineRow, rounds int) ([][]float64, error) {
	times, failed := make([][]float64, len(l.peers)), make([]bool, len(l.peers))
	for round := range rounds {
		r.shape.Seed = uint64(round)
		for i := range l.peers {
			i = (i + round) % len(l.peers)
			p := l.peers[i]
			if !p.speaks(r.version) || failed[i] {
				continue
			}
			switch took, err := l.measure(r, p); {
			case err == nil:
				times[i] = append(times[i], 1000*took.Seconds())
			case i == 0:
				return nil, fmt.Errorf("%s: %w", p.name, err)
			default:
				fmt.Fprintf(os.Stderr, "%s: %s: %v\n", r.title(), p.name, err)
				times[i], failed[i] = nil, true
			}
		}
	}
	return times, nil
}

func (l *lineLab) measure(r lineRow, p *peer) (time.Duration, error) {
	line, err := lab.NewLine(l.far, l.proxy, r.shape)
	if err != nil {
		return 0, err
	}
	defer line.Close()
	if r.page != "" {
		return l.browser.Load(r.version, l.addr(p.base), r.page)
	}
	from, port := l.far, p.base
	if r.farServer {
		from, port = l.proxy, p.base+1
		time.Sleep(3 * time.Second) // By then the connection of the former round is in slow start again.
	}
	c, err := visit.NewClient(from, r.version, l.addr(port), nil)
	if err != nil {
		return 0, err
	}
	defer func() {
		c.Close()
		time.Sleep(3 * r.shape.RTT) // The proxy must learn of that, or it would send into the next line.
	}()
	if !r.cold {
		if _, err := c.Transfer(1, 0, 1); err != nil {
			return 0, err
		}
	}
	return r.work(c)
}

func (l *lineLab) addRoundTrips(t *table, o options) error {
	const title = "round trips to the first byte of a body: first visit, resumed"
	if !o.rows.MatchString(title) {
		return nil
	}
	t.add("\n")
	l.addHead(t, title)
	for _, v := range []visit.Version{visit.HTTP1, visit.HTTP2, visit.HTTP3} {
		t.add("| %s |", v)
		for _, p := range l.peers {
			if p.speaks(v) {
				first, resumed, err := visit.RoundTrips(l.far, l.proxy, v, l.addr(p.base))
				if err != nil {
					return fmt.Errorf("round trips of %s: %w", p.name, err)
				}
				t.add(" %d, %d", first, resumed)
			}
			t.add(" |")
		}
		t.add("\n")
	}
	return nil
}
