package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"strings"
	"time"
)

const (
	vip      = "198.18.7.10"
	siteName = "shop.example.com"
)

func address(host int) string { return fmt.Sprint("198.18.7.", host) }

const nodeFile = `members       = ["198.18.7.1", "198.18.7.2"]
secret_file   = "/etc/skein/cluster.secret"
configuration = "/etc/skein/edge.hcl"

certificate "shop" {
  chain = "/etc/skein/shop.pem"
  key   = "/etc/skein/shop.key"
}

notify "chat" {
  on  = "incident"
  url = "http://198.18.7.254:9099/hooks/TOKEN"
}

notify "ops" {
  on   = "incident"
  mail = "ops@example.com"
  smtp = "198.18.7.254:25"
}
`

func edgeFile(site string, release int) string {
	return fmt.Sprintf(`vip "public" { address = "198.18.7.10/24" }

log { to = "/var/log/skein/access.log" }

site %q {
  certificates = "shop"
  servers      = ["198.18.7.21:8080", "198.18.7.22:8080", "198.18.7.23:8080"]
  check "http" { path = "/healthz" }
  response_headers { set = { X-Release = "%d" } }
  route "/static/*" {
    files { root = "/var/www" }
  }
}

site "http://198.18.7.10:8080" {
  servers = ["198.18.7.21:8080", "198.18.7.22:8080", "198.18.7.23:8080"]
  check "http" { path = "/healthz" }
}

site "http://blog.example.com:8080" { servers = "198.18.7.254:8081" }
site "http://wiki.example.com:8080" { servers = "198.18.7.254:8082" }

frontend "queue" {
  vip     = "public"
  tcp     = 5672
  servers = "198.18.7.254:5672"
}
`, site, release)
}

// shell runs a command or a function of scripts/systemd-hosts on the switch.
func shell(ctx context.Context, words ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, "bash", append([]string{"-c", `"$@"`, "month"}, words...)...)
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%w\n%s%s", err, exit.Stderr, out)
	}
	return out, err
}

func action(ctx context.Context, words ...string) func() error {
	return func() error {
		_, err := shell(ctx, words...)
		return err
	}
}

type host struct {
	ctx                 context.Context
	name, address, root string
}

func (h *host) types(command string) func() error { return action(h.ctx, "on", h.name, command) }

func (h *host) writes(path, text string) func() error {
	return func() error { return os.WriteFile(h.root+path, []byte(text), 0o600) }
}

func (h *host) boot() error     { return action(h.ctx, "boot", h.name, h.address)() }
func (h *host) cutPower() error { return action(h.ctx, "cut_power", h.name)() }

// reboot stops the services as a shutdown does. The host shares its kernel, so it leaves the rest out.
func (h *host) reboot() error {
	return inTurn(h.types("systemctl stop skein skein-guard"), h.cutPower, sleep(3*time.Second), h.boot)
}

// status is what the operator reads between steps. The judge does not get it.
type status struct {
	Findings []finding
	VIPs     []struct{ Holder string }
}

type finding struct{ Code, Subject, What string }

func (h *host) status() (s status, exitsWithZero bool, err error) {
	out, failed := shell(h.ctx, "on", h.name, "skein status -o json")
	if json.Unmarshal(out, &s) != nil || len(s.VIPs) == 0 {
		return s, false, fmt.Errorf("%s has no status: %w", h.name, failed)
	}
	return s, failed == nil, nil
}

// withRoles calls do with the host that has the VIP, and with the other one.
func (m *month) withRoles(do func(active, standby *host) error) error {
	s, _, err := m.hosts[0].status()
	if err != nil {
		return err
	}
	if s.VIPs[0].Holder == m.hosts[0].name {
		return do(m.hosts[0], m.hosts[1])
	}
	return do(m.hosts[1], m.hosts[0])
}

func (m *month) onBoth(command string) func() error {
	return func() error { return inTurn(m.hosts[0].types(command), m.hosts[1].types(command)) }
}

func (m *month) writeBoth(path, text string) func() error {
	return func() error { return inTurn(m.hosts[0].writes(path, text), m.hosts[1].writes(path, text)) }
}

func (m *month) install() error {
	return inTurn(
		m.onBoth("dpkg -i /root/old.deb && mkdir -p /var/www/static /etc/ssl/certs && touch "+trustStore),
		m.writeBoth("/var/www/static/app.js", staticFile), m.onBoth("chmod 644 /var/www/static/app.js"),
		m.writeBoth(nodePath, nodeFile), m.writeBoth(edgePath, edgeFile(siteName, 0)),
		m.writeBoth("/etc/skein/cluster.secret", fmt.Sprintf("%016x%016x%016x\n", m.rand.Uint64(), m.rand.Uint64(), m.rand.Uint64())),
		m.writeCertificate, m.onBoth("systemctl enable --now skein"),
	)
}

// settle waits until neither host reports more than the server that is dead, and passes the exit
// codes to the judge.
func (m *month) settle() error {
	time.Sleep(2 * time.Second)
	for _, h := range m.hosts {
		ok := false
		err := m.await(3*time.Minute, func() error {
			s, zero, err := h.status()
			ok = zero
			for _, f := range s.Findings {
				ofServer := m.deadServer != nil && strings.HasPrefix(f.Code, "server_")
				ofPage := m.brokenPage != nil && strings.Contains(f.Subject, blogName)
				if !ofServer && !ofPage {
					return fmt.Errorf("%s reports: %s", h.name, f.What)
				}
			}
			return err
		})
		m.seen.addVerdict(h.name, ok)
		if err != nil {
			return err
		}
	}
	return nil
}

// askStatus passes the exit code of a host to the judge.
func (m *month) askStatus(h *host) func() error {
	return func() error {
		_, ok, err := h.status()
		m.seen.addVerdict(h.name, ok)
		return err
	}
}

// measure adds up what the agents and guards of both hosts use, so that a switchover changes little.
func (m *month) measure() error {
	const script = `pids=$(systemctl show --value -p MainPID skein skein-guard)
		for p in $pids; do cat /proc/$p/status; done | awk '/^RssAnon/ {n += $2} END {print n}'
		for p in $pids; do ls /proc/$p/fd; done | wc -l
		du -sk /var/lib/skein | cut -f 1`
	var sum usage
	for _, h := range m.hosts {
		out, err := shell(m.ctx, "on", h.name, script)
		if err != nil {
			return err
		}
		var one usage
		if _, err := fmt.Sscan(string(out), &one[0], &one[1], &one[2]); err != nil {
			return fmt.Errorf("the usage of %s is %q: %w", h.name, out, err)
		}
		for i := range sum {
			sum[i] += one[i]
		}
	}
	log.Printf("  %d MiB of memory, %d descriptors, %d KiB on disk", sum[0]>>10, sum[1], sum[2])
	m.samples = append(m.samples, sum)
	return nil
}

// findLeaks fails if the support bundle lists a leaked goroutine of either agent.
func (m *month) findLeaks() error {
	const script = `rm -f /root/bundle.tar.gz && skein debug bundle /root/bundle.tar.gz >&2 &&
		tar -xOf /root/bundle.tar.gz --wildcards '*/goroutine-leaks.txt'`
	out, err := shell(m.ctx, "on", m.hosts[0].name, script)
	if err != nil {
		return fmt.Errorf("read the support bundle: %w", err)
	}
	if strings.Count(string(out), "goroutineleak profile: total 0\n") != len(m.hosts) {
		return fmt.Errorf("goroutines have leaked:\n%s", out)
	}
	return nil
}
