// Package life plays the life of two hosts that are set up by files.
// model.go is the judge. test/sim supplies the hosts in virtual time, and test/lab as processes.
package life

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// First is the text with which the pair has to run before Play.
var First = Text{1, 1}

// Pair is two hosts, numbered 0 and 1. Each method fails the test if it cannot do its job.
type Pair interface {
	Write(host int, t Text)
	Reload(host int) (succeeded bool)
	Restart(host int)
	PowerOff(host int)
	Boot(host int)
	Wipe(host int)   // of a host that is off
	Damage(host int) // cuts the database of a host that is off short
	// Stage boots a copy of a host that is off, with its own address, members, secret and text. It
	// waits until the copy has set its data aside, and switches it off.
	Stage(host int)
	Cut(cut bool)

	Runs(host int) Text
	Whole() bool // Both are members, have one leader, and serve.
	// Saved reports whether a host has saved a lost text, and shows that in its status.
	Saved(host int, t Text) bool

	Sleep(time.Duration)
	Await(what string, ok func() bool)
	Logf(format string, args ...any)
	Fatalf(format string, args ...any)
}

// A host looks at its files every 3 s, and reads one that has rested between two looks.
const oneLook, twoLooks = 3500 * time.Millisecond, 7 * time.Second

type schedule struct {
	Pair
	dice    *rand.Rand
	strict  bool
	hosts   [2]host
	cut     bool
	history []Text
	serial  int

	store   Store // nil if the pair has none
	losses  [2]int
	flooded bool // It happens once, because two truncated histories end access in doubt.
}

// Play takes so many random steps. With strict, the texts forbid automatic takeovers.
func Play(p Pair, seed uint64, steps int, strict bool) {
	s := &schedule{Pair: p, dice: rand.New(rand.NewPCG(seed, 0)), strict: strict, history: []Text{First}, serial: 1}
	for i := range s.hosts {
		s.hosts[i] = host{file: First, loaded: First, runs: First, up: true, values: map[Object]int{}}
	}
	s.store, _ = p.(Store)
	for range steps {
		s.step(s.dice.IntN(2))
		s.Sleep(oneLook)
		s.judge()
		for s.store != nil && s.dice.IntN(2) == 0 {
			s.command(s.dice.IntN(2))
		}
	}
	s.setCut(false)
	for i := range s.hosts {
		if !s.hosts[i].up {
			s.boot(i, false)
		}
	}
	s.deploy(s.edit(s.hosts[0].runs), false)
}

func (s *schedule) together() bool { return s.hosts[0].up && s.hosts[1].up && !s.cut }

func (s *schedule) step(i int) {
	h, other := &s.hosts[i], &s.hosts[1-i]
	restart := s.dice.IntN(3) == 0
	switch action := s.dice.IntN(16); {
	case !h.up:
		s.boot(i, false)
	case action < 2:
		s.setCut(!s.cut)
	case action < 4:
		s.off(i)
	case action < 5: // A draft is forgotten.
		s.write(i, s.edit(h.file))
		s.Sleep(twoLooks)
	case action < 6:
		s.off(i)
		s.boot(i, false)
	case action < 7:
		s.load(i, restart)
	case action < 8: // A revert in git.
		s.deploy(s.history[s.dice.IntN(len(s.history))], restart)
	case action < 11, !s.together():
		s.write(i, s.edit(h.file))
		s.load(i, restart)
	case action < 12: // The hosts get a text, and then only reboot.
		next := s.edit(h.runs)
		for j := range s.hosts {
			s.off(j)
			s.write(j, next)
			s.boot(j, false)
		}
	case action < 13, s.strict:
		s.off(i)
		s.Stage(i)
		s.boot(i, false)
	case action < 14:
		s.off(i)
		s.Wipe(i)
		s.losses[i] = 0
		if i == 1 { // A rebuilt host is a new node.
			h.values[Drain], other.values[Drain] = 0, 0
		}
		s.boot(i, true)
	case action < 15, h.file != h.runs, other.file != h.runs:
		s.off(i)
		s.Damage(i)
		s.boot(i, false)
	default: // Both disks are damaged, so the files have to bring back what the snapshots lack.
		if len(h.values) > 0 {
			s.Sleep(time.Minute) // No file has the runtime settings, and their snapshots are rarer.
		}
		for j := range s.hosts {
			s.off(j)
			s.Damage(j)
		}
		s.Boot(i)
		h.up = true
		s.boot(1-i, false)
	}
}

func (s *schedule) edit(t Text) Text {
	s.serial++
	t[s.dice.IntN(len(t))] = s.serial
	return t
}

func (s *schedule) write(i int, t Text) {
	s.Logf("life: host %d gets %v", i, t)
	s.hosts[i].file = t
	s.Write(i, t)
}

// deploy does what Ansible does with the hosts that it reaches.
func (s *schedule) deploy(t Text, restart bool) {
	reached := slices.DeleteFunc([]int{0, 1}, func(i int) bool { return !s.hosts[i].up })
	for _, i := range reached {
		s.write(i, t)
	}
	for _, i := range reached {
		s.load(i, restart)
	}
}

func (s *schedule) load(i int, restart bool) {
	h, together := &s.hosts[i], s.together()
	conflict := h.outdated() && s.hosts[1-i].file == h.runs
	// A host that is alone goes by the other's last report, and with strict it may lack the vote.
	open := !together && (h.outdated() || s.strict)
	restart = restart && !open
	s.Logf("life: host %d loads, by a restart: %v; %+v", i, restart, s.hosts)
	succeeds := !h.edited() || !conflict
	if restart {
		s.Restart(i)
		s.Sleep(twoLooks)
	} else if got := s.Reload(i); open && h.edited() {
		succeeds = got
	} else if got != succeeds {
		s.Fatalf("the reload of host %d has succeeded: %v; the model has %+v", i, got, s.hosts)
	}
	if h.edited() && succeeds {
		s.serial++
		h.apply(s.serial)
	} else if h.edited() {
		h.pending = Text{}
	}
	s.judge()
}

func (s *schedule) off(i int) {
	s.Logf("life: host %d loses power", i)
	s.hosts[i].up = false
	s.PowerOff(i)
}

func (s *schedule) boot(i int, rebuilt bool) {
	s.Logf("life: host %d boots", i)
	h := &s.hosts[i]
	h.up = true
	s.Boot(i)
	s.reunite()
	h.boot(rebuilt, slices.Contains(s.history, h.file))
	s.judge()
}

func (s *schedule) setCut(cut bool) {
	s.Logf("life: cut: %v", cut)
	s.cut = cut
	s.Cut(cut)
	s.judge()
}

// reunite accepts a loss only if both hosts have made different changes. The loser must save it.
func (s *schedule) reunite() {
	if !s.together() {
		return
	}
	s.Await("the pair is whole", s.Whole)
	i := 1
	if s.hosts[1].beats(&s.hosts[0]) {
		i = 0
	}
	loser, winner := &s.hosts[i], &s.hosts[1-i]
	loses := loser.ownTextAt(winner) > 0 || loser.apart.replaceable || loser.apart.secret && !winner.adoptsSecret()
	if loses {
		s.Await("the lost state is saved and shown", func() bool { return s.Saved(i, loser.runs) })
	}
	// A host whose history has overflowed cannot tell what it has lost, and so saves its state.
	overflowed := loser.values[ManyBans] > winner.values[ManyBans]
	for j := 0; s.store != nil && j < len(s.hosts); j++ {
		mayLose := j == i && (loses || overflowed || loser.apart.commandAt > 0 && loser.values[Password] < winner.values[Password])
		losses := s.store.Losses(j)
		if losses > s.losses[j] && !mayLose {
			s.Fatalf("host %d reports a loss; the model has %+v", j, s.hosts)
		}
		s.losses[j] = losses
	}
	meet(winner, loser)
}

// judge waits until each running host has the text of the model.
func (s *schedule) judge() {
	s.reunite()
	for i := range s.hosts {
		if h := &s.hosts[i]; h.up {
			h.look()
			s.Await(fmt.Sprintf("host %d runs %v; the model has %+v", i, h.runs, s.hosts), func() bool { return s.Runs(i) == h.runs })
			if s.store != nil {
				s.judgeObjects(i)
			}
			if !slices.Contains(s.history, h.runs) {
				s.history = append(s.history, h.runs)
			}
		}
	}
}
