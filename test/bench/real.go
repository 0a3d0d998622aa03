package main

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	messagesPort = 8002
	phpBytes     = 30_000
)

// eachRealRow starts the servers of the realistic rows, and calls do for each selected row, with
// the peers that can serve it.
func eachRealRow(s *stage, o options, do func(realRow, []*peer) error) error {
	dir, err := s.dirOnDisk()
	if err != nil {
		return err
	}
	if err := errors.Join(s.startServer(exec.Command("/proc/self/exe", "messages")), s.startPHP(dir),
		s.startServer(exec.Command("/proc/self/exe", "closing-origin"))); err != nil {
		return err
	}
	all := s.peers
	if o.before != "" {
		old, err := filepath.Abs(o.before)
		if err != nil {
			return err
		}
		before := peers(programs{skein: old})[1]
		before.name, before.base = "before", 8400
		all = append(all, before)
	}
	for _, r := range realRows(dir) {
		if !o.rows.MatchString(r.name) {
			continue
		}
		if r.prepare != nil {
			if err := r.prepare(&r); err != nil {
				return fmt.Errorf("%s: %w", r.name, err)
			}
		}
		files := r.files()
		if err := do(r, slices.DeleteFunc(slices.Clone(all), func(p *peer) bool { return files[p.name] == nil })); err != nil {
			return err
		}
	}
	return nil
}

// start replaces the running proxies by these.
func (r realRow) start(s *stage, peers ...*peer) error {
	s.peers, s.setting = peers, setting{}
	err := s.set(setting{name: r.name, threads: 1, files: r.files(), needs: []service{tlsECDSA}, environment: r.environment})
	for _, p := range peers {
		if err == nil && r.warm > 0 {
			const length = 2 * time.Second
			// skein improves popular bodies with a tenth of a core, which takes some seconds.
			for turn := 0; turn < 4 && err == nil; turn++ {
				_, err = r.ask(s, p, float64(r.warm)/length.Seconds(), length)
			}
		}
	}
	return err
}

// runReal measures realistic sites over TLS at everyday rates.
func runReal(s *stage, o options, m *machine) error {
	var t table
	var others []float64
	t.add("| case | a second | CPU us: skein | HAProxy | nginx | skein to the better one | the build of `-before` to it |\n|---|--:|--:|--:|--:|---|---|\n")
	err := eachRealRow(s, o, func(r realRow, peers []*peer) error {
		if err := r.start(s, peers...); err != nil {
			return err
		}
		us := map[string][]float64{}
		for round := range o.rounds * len(s.peers) {
			p := s.peers[(round+round/len(s.peers))%len(s.peers)]
			if round%len(s.peers) == 0 && r.newRequest != nil {
				if err := r.renewRequests(warmUp + o.length); err != nil {
					return fmt.Errorf("%s: %w", r.name, err)
				}
			}
			got, err := r.measure(s, p, o)
			if err != nil {
				return fmt.Errorf("%s, %s: %w", r.name, p.name, err)
			}
			us[p.name], others = append(us[p.name], got.us()), append(others, got.Others)
		}
		var better []float64
		cells := map[string]string{}
		for _, p := range s.peers {
			own := us[p.name]
			cells[p.name] = fmt.Sprintf("%.0f", median(own))
			if r.group != nil {
				group, err := r.usedGroup(p)
				if err != nil {
					return fmt.Errorf("%s, %s: %w", r.name, p.name, err)
				}
				cells[p.name] += " (" + strings.Replace(group, "CurveP", "P-", 1) + ")"
			}
			isPeer := p.name == "haproxy" || p.name == "nginx"
			if isPeer && (better == nil || median(own) < median(better)) {
				better = own
			}
		}
		t.add("| %s | %.0f | %s | %s | %s | %s | %s |\n", r.name, r.job.Rate, cells["skein"], cells["haproxy"], cells["nginx"],
			ratioCell(us["skein"], better), ratioCell(us["before"], better))
		return nil
	})
	if err != nil {
		return err
	}
	m.end(others)
	t.add("\nMedians of %d rounds of %v, for each request, message or page load, with their middle half. Clients offer only X25519, unless a row names the group that each proxy has used.\n", o.rounds, o.length)
	return o.keep("real.md", "Real configurations", &t, m)
}

// renewRequests makes enough new requests for a round of that length, in which each proxy gets
// them.
func (r *realRow) renewRequests(length time.Duration) error {
	r.job.Requests = nil
	for range int(1.1*r.job.Rate*length.Seconds()) + 1 {
		request, err := r.newRequest()
		if err != nil {
			return err
		}
		r.job.Requests = append(r.job.Requests, request)
	}
	return nil
}

func (r realRow) files() map[string]map[string]string {
	all := map[string]map[string]string{}
	for name, own := range r.sites {
		file := name + map[string]string{"skein": ".hcl", "haproxy": ".cfg", "nginx": ".conf"}[name]
		fill := strings.NewReplacer("%site%", own.site, "%top%", own.top, "%server%", cmp.Or(r.server, loopback(originPort).String()),
			"%scheme%", cmp.Or(r.scheme, "http"), "%prefix%", map[string]string{"https": "https://"}[r.scheme])
		all[name] = map[string]string{file: fill.Replace(peerFile("real/" + file)), "crawlers.map": each(crawlerNames(600), "%s yes\n", "")}
		maps.Copy(all[name], r.moreFiles)
	}
	all["before"] = map[string]string{"skein.hcl": strings.Replace(all["skein"]["skein.hcl"], ":8205", ":8405", 1)}
	return all
}

func (r realRow) measure(s *stage, p *peer, o options) (sample, error) {
	j := r.job
	j.Addr, j.TLS, j.Warm, j.For = p.addr(tlsECDSA), true, warmUp, o.length
	if r.refused != "" {
		if err := isRefused(j.Addr, r.refused, cmp.Or(r.refusal, http.StatusForbidden)); err != nil {
			return sample{}, err
		}
	}
	got, err := s.run(p.name, j)
	// On a busy machine, one large request can outlast a short round.
	for err == nil && got.Errors == 0 && got.Requests == 0 && j.For < 5*time.Second {
		j.For *= 4
		got, err = s.run(p.name, j)
	}
	if got.Errors > 0 {
		err = fmt.Errorf("%d requests have failed", got.Errors)
	} else if err == nil && got.Requests == 0 {
		err = errors.New("no request has ended within its round; the rate is too high for this machine")
	}
	return got, err
}

func isRefused(addr, request string, status int) error {
	c, err := tls.Dial("tcp", addr, &tls.Config{InsecureSkipVerify: true, ServerName: "bench.example"})
	if err != nil {
		return err
	}
	defer c.Close()
	fmt.Fprint(c, request)
	p, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err == nil && p.StatusCode != status {
		err = fmt.Errorf("a request that the site refuses gets %s", p.Status)
	}
	return err
}

// dirOnDisk makes a directory for a site's files. A tmpfs would not do: the kernel does not cache
// that a name is missing there, so skein would hand each such lookup to another thread.
func (s *stage) dirOnDisk() (dir string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.siteDir, err = os.MkdirTemp("/var/tmp", "skein-bench-"); err != nil {
		return "", err
	}
	return s.siteDir, os.Chmod(s.siteDir, 0o755)
}

func (s *stage) startPHP(dir string) error {
	programs, _ := filepath.Glob("/usr/sbin/php-fpm*")
	if programs == nil {
		return errors.New("php-fpm is not installed; `make bench BENCH=-real` installs it")
	}
	script := fmt.Appendf(nil, `<?php header("Content-Length: %d"); echo str_repeat("x", %[1]d);`, phpBytes)
	pool := fmt.Appendf(nil, "error_log = %s/log\n[bench]\nlisten = %[1]s/fpm\nlisten.mode = 0666\npm = static\npm.max_children = 4\n", dir)
	if err := errors.Join(os.WriteFile(dir+"/index.php", script, 0o644), os.WriteFile(dir+"/fpm.conf", pool, 0o644)); err != nil {
		return err
	}
	return s.startServer(exec.Command(programs[0], "-n", "--nodaemonize", "--allow-to-run-as-root", "-y", dir+"/fpm.conf"))
}
