package main

import (
	"errors"
	"fmt"
	"log"
	"strconv"
	"strings"
	"time"
)

const (
	edgePath, nodePath = "/etc/skein/edge.hcl", "/etc/skein/node.hcl"
	trustStore         = "/etc/ssl/certs/ca-certificates.crt"
)

func (m *month) upgrade() error {
	return inTurn(m.onBoth("dpkg -i /root/new.deb"), m.hosts[0].types("skein cluster upgrade --yes"))
}

// upgradeTwice keeps a session open during two more upgrades, a reload and a rotation of the logs.
// A package that is installed again counts as new.
func (m *month) upgradeTwice() error {
	c, err := dial(m.ctx, firstClient, "5672")
	if err != nil {
		return err
	}
	works := func() error { return echo(c) }
	err = inTurn(works, m.upgrade, m.settle, works, m.upgrade, m.settle, works, m.reload, m.rotateLogs, works)
	return errors.Join(err, c.Close())
}

// deploy follows the guide on rolling deployments. It leaves out the server that may be dead.
func (m *month) deploy() error {
	for i, s := range m.web[:2] {
		err := inTurn(m.hosts[i].types("skein server drain --wait "+s.address), s.stop, sleep(2*time.Second),
			s.start, m.hosts[i].types("skein server enable --wait "+s.address))
		if err != nil {
			return err
		}
	}
	return nil
}

// reloadOn edits the file on one host, and waits until clients see that.
func (m *month) reloadOn(h *host) func() error {
	return func() error {
		m.release++
		return inTurn(h.writes(edgePath, edgeFile(siteName, m.release)), h.types("systemctl reload skein"), m.awaitCurrent)
	}
}

func (m *month) copyFile() error { return m.writeBoth(edgePath, edgeFile(siteName, m.release))() }

func (m *month) reload() error { return inTurn(m.reloadOn(m.hosts[m.rand.IntN(2)]), m.copyFile) }

func (m *month) renew() error { return inTurn(m.writeCertificate, m.awaitCurrent) }

// awaitCurrent waits until a client gets the newest configuration and the newest certificate.
func (m *month) awaitCurrent() error {
	client := m.httpClient(firstClient, false)
	return m.await(30*time.Second, func() error {
		res, err := client.Get(shop)
		if err != nil {
			return err
		}
		release, serial := res.Header.Get("X-Release"), res.TLS.PeerCertificates[0].SerialNumber.Int64()
		if release != strconv.Itoa(m.release) || serial != m.ca.serial {
			err = fmt.Errorf("clients get release %q and certificate %d, want %d and %d", release, serial, m.release, m.ca.serial)
		}
		return errors.Join(err, res.Body.Close())
	})
}

func (m *month) syntaxError() error {
	h := m.hosts[m.rand.IntN(2)]
	return inTurn(h.writes(edgePath, strings.Replace(edgeFile(siteName, -1), "check", "chekc", 1)),
		h.types("! systemctl reload skein"), m.awaitCurrent, m.copyFile, h.types("systemctl reload skein"))
}

func (m *month) rotateLogs() error {
	if err := m.onBoth("logrotate -f /etc/logrotate.d/skein")(); err != nil {
		return err
	}
	return m.await(30*time.Second, func() error {
		return m.withRoles(func(active, _ *host) error { return active.types("test -s /var/log/skein/access.log")() })
	})
}

// pause stops the active host as a snapshot of its virtual machine does.
func (m *month) pause() error {
	return m.withRoles(func(active, _ *host) error {
		return inTurn(
			active.types("kill -STOP $(pidof skein)"), action(m.ctx, "ip", "link", "set", active.name, "nomaster"),
			sleep(1500*time.Millisecond),
			action(m.ctx, "ip", "link", "set", active.name, "master", "br0"), active.types("kill -CONT $(pidof skein)"),
			sleep(5*time.Second),
		)
	})
}

func (m *month) switchOver() error {
	return m.withRoles(func(active, standby *host) error {
		return inTurn(active.types("skein vip move public "+standby.name), sleep(5*time.Second))
	})
}

// slowSwitchover comes after a calm time, and leaves an idle session on the previous host.
func (m *month) slowSwitchover() error {
	time.Sleep(time.Minute)
	c, err := dial(m.ctx, firstClient, "5672")
	if err != nil {
		return err
	}
	ping := func() error { return echo(c) }
	return together(m.switchOver, func() error { return inTurn(ping, sleep(75*time.Second), ping, c.Close) })
}

// wrongOwners makes two mistakes that would show only at the next boot, and one that is none.
func (m *month) wrongOwners() error {
	h := m.hosts[m.rand.IntN(2)]
	return inTurn(
		h.types("skein check && skein plan"),
		h.types("chown -R skein /etc/skein && ! skein check"),
		func() error { return m.await(30*time.Second, h.types("skein status | grep 'would not start'")) },
		h.types("chown -R root /etc/skein && chmod 644 /etc/skein/cluster.secret && ! skein check"),
		h.types("chmod 600 /etc/skein/cluster.secret && chown www-data /etc/skein/{edge.hcl,shop.key} && skein check"),
		m.reloadOn(h), m.copyFile,
	)
}

// addCertificate plans a site with a new certificate, and takes the edit back.
func (m *month) addCertificate() error {
	const block = "certificate \"blog\" {\n  chain = \"/etc/skein/shop.pem\"\n  key = \"/etc/skein/shop.key\"\n}\n"
	const site = "site \"blog.example.com\" {\n  certificates = \"blog\"\n  servers = \"198.18.7.21:8080\"\n}\n"
	h := m.hosts[m.rand.IntN(2)]
	err := inTurn(h.writes(edgePath, edgeFile(siteName, m.release)+site), h.types("! skein check"),
		h.writes(nodePath, nodeFile+block), h.types("skein check && skein plan | grep blog.example.com"))
	return errors.Join(err, inTurn(h.writes(nodePath, nodeFile), m.copyFile))
}

// updateCAs changes the trust store of the active host, as an update of the system does. A reload
// must work beside the TCP sessions.
func (m *month) updateCAs() error {
	return m.withRoles(func(active, _ *host) error {
		return inTurn(active.types("cat /etc/skein/shop.pem >>"+trustStore), m.reloadOn(active), m.copyFile)
	})
}

// rebootDrained follows the guide on patching a host.
func (m *month) rebootDrained(h, other *host) error {
	return inTurn(h.types("skein node drain "+h.name), h.reboot, func() error {
		return m.await(time.Minute, other.types("skein node enable "+h.name))
	}, m.awaitChecks)
}

func (m *month) rebootActive() error { return m.withRoles(m.rebootDrained) }

func (m *month) rebootStandby() error {
	return m.withRoles(func(active, standby *host) error { return m.rebootDrained(standby, active) })
}

// awaitChecks gives the health checks of a new agent their time.
func (m *month) awaitChecks() error { return sleep(5 * time.Second)() }

func (m *month) begin(name, words string) *harm {
	h := &harm{name: name, words: words, from: time.Now()}
	m.harms = append(m.harms, h)
	return h
}

// mistypeHost gives every client a 404. The operator restarts skein before looking at the file.
func (m *month) mistypeHost() error {
	return m.withRoles(func(active, standby *host) error {
		h := m.begin("a mistyped host", "^outage: .* rejected since")
		h.isOutage = true
		err := inTurn(m.writeBoth(edgePath, edgeFile("shpo.example.com", m.release)), active.types("systemctl reload skein"),
			sleep(30*time.Second), m.askStatus(standby), active.types("systemctl restart skein"),
			sleep(20*time.Second), m.askStatus(standby), m.reloadOn(active), m.copyFile)
		h.to = time.Now()
		h.failsUntil = h.to
		return err
	})
}

// killHost cuts the power of the active host. The operator reloads the other one meanwhile.
func (m *month) killHost() error {
	return m.withRoles(func(active, standby *host) error {
		h := m.begin("a dead host", active.name+": not responding")
		h.failsUntil = h.from.Add(5 * time.Second)
		err := inTurn(active.cutPower, sleep(20*time.Second), m.askStatus(standby), m.reloadOn(standby),
			sleep(30*time.Second), m.askStatus(standby))
		h.to = time.Now()
		return errors.Join(err, inTurn(active.boot, m.awaitChecks, m.awaitCurrent, m.copyFile))
	})
}

// restartGuard completes the upgrade of a host, as the manual describes.
func (m *month) restartGuard(h *host) func() error {
	return func() error {
		enable := func() error { return m.await(time.Minute, h.types("skein node enable "+h.name)) }
		return inTurn(h.types("skein node drain "+h.name), h.types("systemctl restart skein-guard skein"), enable, m.awaitChecks)
	}
}

// loseLease takes the active host's own address for a minute. Both guards must be new for that.
func (m *month) loseLease() error {
	if err := inTurn(m.restartGuard(m.hosts[0]), m.restartGuard(m.hosts[1]), m.settle); err != nil {
		return err
	}
	return m.withRoles(func(active, standby *host) error {
		h := m.begin("a lost DHCP lease", active.name+" reaches no server")
		h.failsUntil, h.isOutage = h.from.Add(5*time.Second), true
		own := active.address + "/24 dev eth0"
		err := inTurn(active.types("ip route del default && ip address del "+own),
			sleep(time.Minute), m.askStatus(active), m.askStatus(standby))
		h.to = time.Now()
		return errors.Join(err, active.types("ip address add "+own+" && ip route add default via "+address(254))())
	})
}

// killServer cuts the power of a web server. It stays dead during the following steps.
func (m *month) killServer() error {
	m.deadServer = m.begin("a dead server", m.web[2].address+" is down")
	m.deadServer.failsUntil, m.deadServer.onlyKind = time.Now().Add(5*time.Second), post
	return inTurn(action(m.ctx, "ip", "address", "del", address(firstServer+2)+"/32", "dev", "br0"), sleep(20*time.Second))
}

// repairServer brings the dead server back once the operator has been told, or should have been.
func (m *month) repairServer() error {
	h := m.deadServer
	if h == nil || h.reports(m.seen.snapshot().messages) == nil && time.Since(h.from) < 8*time.Minute {
		return nil
	}
	log.Print("  the dead server is repaired")
	h.to, m.deadServer = time.Now(), nil
	return m.addAddress(firstServer + 2)
}

// allResolved returns nil once no message is to come.
func (m *month) allResolved() error {
	r := m.seen.snapshot()
	for _, msg := range r.messages {
		if r.endOf(msg) == nil || time.Since(msg.at) < 3*scanTime {
			return fmt.Errorf("this is still open: %s", msg.text)
		}
	}
	if m.deadServer != nil {
		return errors.New("a server is still dead")
	}
	return nil
}
