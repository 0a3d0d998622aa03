// Month plays the events of an ordinary month on two hosts that run the package. scripts/month makes
// the hosts, and runs this program on their switch, where it also is the clients, the servers and the
// receivers of messages.
//
// The steps do what the manual tells an operator to do. The judge sees only what the clients have
// got, the messages, and the exit code of `skein status`.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"slices"
	"time"
)

// month is one run. Only the goroutine of play uses it.
type month struct {
	ctx     context.Context
	rand    *rand.Rand
	hosts   [2]*host
	web     [3]*webServer
	sides   sideSites
	ca      *authority
	seen    *observations
	harms   []*harm
	samples []usage
	failed  []string // the steps in which a command has failed

	release    int // It is in a response header, so that clients show each reload.
	brokenPage *harm
	deadServer *harm // It is nil while all servers run.
}

func main() {
	seed := flag.Uint64("seed", 1, "decides the order of the steps")
	dir := flag.String("hosts", "", "the directory with the root of each host")
	flag.Parse()
	log.SetFlags(log.Ltime)
	log.SetOutput(os.Stdout)
	ctx, cancel := context.WithTimeout(context.Background(), 28*time.Minute)
	m := &month{ctx: ctx, rand: rand.New(rand.NewPCG(*seed, 0)), seen: &observations{}}
	for i := range m.hosts {
		name := fmt.Sprint("lb", i+1)
		m.hosts[i] = &host{ctx: ctx, name: name, address: address(i + 1), root: *dir + "/" + name}
	}
	began := time.Now()
	err := m.play()
	cancel()
	record := m.seen.snapshot()
	faults := slices.Concat(m.failed, judge(record, m.harms), judgeGrowth(m.samples))
	if err != nil {
		faults = append(faults, "the month has ended early: "+err.Error())
	}
	for _, fault := range faults {
		fmt.Println("FAULT:", fault)
	}
	fmt.Printf("month: seed %d, %v, %d requests, %d messages, %d mails, %d faults\n",
		*seed, time.Since(began).Round(time.Second), record.requests, len(record.messages), len(record.mails), len(faults))
	if len(faults) > 0 {
		os.Exit(1)
	}
}

type step struct {
	name string
	do   func() error
}

// plan returns the steps. The harmful ones come in the first half, because their last messages take
// five minutes. The second half restarts nothing, so that a leak shows.
func (m *month) plan() (first, second []step) {
	routine := []step{
		{"a deployment", m.deploy}, {"a reload", m.reload}, {"a renewal", m.renew}, {"log rotation", m.rotateLogs},
		{"a pause", m.pause}, {"a switchover", m.switchOver}, {"a scanner", m.scan}, {"a syntax error", m.syntaxError},
		{"a switchover during a deployment and a scan", func() error { return together(m.switchOver, m.deploy, m.scan) }},
	}
	shuffled := func(more ...step) []step {
		more = append(more, routine...)
		m.rand.Shuffle(len(more), func(i, j int) { more[i], more[j] = more[j], more[i] })
		return more
	}
	rest := shuffled(step{"a switchover with an idle session", m.slowSwitchover}, step{"files with other owners", m.wrongOwners},
		step{"a plan with a new certificate", m.addCertificate}, step{"an update of the system's CAs", m.updateCAs},
		step{"a mistyped host", m.mistypeHost}, step{"a dead host", m.killHost},
		step{"a reboot of the active host", m.rebootActive}, step{"a reboot of the standby", m.rebootStandby})
	first = append([]step{{"an upgrade", m.upgrade}}, rest[:2]...)
	// This comes before the dead host, whose message would cover a lesser fault of the same host.
	first = slices.Insert(first, 1, step{"a second failing site", m.breakWiki}, step{"a lost DHCP lease", m.loseLease},
		step{"two upgrades with an open session", m.upgradeTwice})
	first = slices.Insert(first, 0, step{"a broken page", m.breakBlog}) // Its incident outlasts the upgrade.
	first = append(append(first, step{"a dead server", m.killServer}), rest[2:]...)
	return slices.Insert(first, len(first)/2, step{"the repair of the page", m.repairBlog}), slices.Concat(shuffled(), shuffled(), []step{{"a search for leaked goroutines", m.findLeaks}})
}

func (m *month) play() error {
	if err := inTurn(m.startWorld, m.sides.start, m.install, m.settle); err != nil {
		return err
	}
	m.startClients()
	m.startSideClients()
	time.Sleep(15 * time.Second)
	first, second := m.plan()
	for i, s := range append(first, second...) {
		log.Printf("step %d of %d: %s", i+1, len(first)+len(second), s.name)
		m.seen.update(func(r *record) { r.step = s.name })
		if err := s.do(); err != nil {
			m.failed = append(m.failed, s.name+": "+err.Error())
			log.Print("  the step has failed: ", err)
		}
		if err := inTurn(m.repairServer, m.settle); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		if i < len(first) {
			continue
		}
		if err := m.measure(); err != nil {
			return err
		}
	}
	log.Print("waiting for the last messages")
	m.seen.update(func(r *record) { r.step = "the last minutes" })
	return m.await(12*time.Minute, func() error { return inTurn(m.repairServer, m.allResolved) })
}

// await repeats try until it succeeds, and returns its last error after the limit.
func (m *month) await(limit time.Duration, try func() error) error {
	for end := time.Now().Add(limit); ; time.Sleep(time.Second) {
		if err := try(); err == nil || time.Now().After(end) || m.ctx.Err() != nil {
			return err
		}
	}
}

// inTurn stops at the first error.
func inTurn(all ...func() error) error {
	for _, do := range all {
		if err := do(); err != nil {
			return err
		}
	}
	return nil
}

func together(all ...func() error) (err error) {
	results := make(chan error)
	for _, do := range all {
		go func() { results <- do() }()
	}
	for range all {
		if failed := <-results; failed != nil {
			err = failed
		}
	}
	return err
}

func sleep(d time.Duration) func() error {
	return func() error {
		time.Sleep(d)
		return nil
	}
}
