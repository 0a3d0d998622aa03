package main

import "slices"

// successionRules breaks rules of one file, which the tests that match run must find in pkg.
func successionRules(file, pkg, run string, rules ...[3]string) (all []*mutant) {
	for _, r := range rules {
		all = append(all, &mutant{Name: "succession: " + r[0], file: file, old: r[1], new: r[2], in: []string{pkg}, run: run})
	}
	return all
}

// The schedules find a rule that loses an address or lowers an epoch. Most rules only prevent a
// needless move, which is no violation in a schedule, so a test of that moment finds them.
var successionMutants = slices.Concat(
	[]*mutant{
		{
			Name: "succession: a step does not raise the epoch", file: "vip/internal/lease/succession.go", steps: true,
			old: "v.known.Generation + 1 + uint64(position)", new: "v.known.Generation",
		},
		{
			Name: "succession: a step is granted beside another promise", file: "vip/internal/lease/grant.go", steps: true,
			old: "(v.promised == p.id || v.promUntil <= now)", new: "(v.promised == p.id || v.promUntil <= now || v.unrecorded())",
		},
	},
	successionRules("vip/internal/lease/succession.go", "./vip/internal/lease", "Successor",
		[3]string{"a dead holder is not lost", "return p.confirmed\n", "return false\n"},
		[3]string{"an unfit holder is not lost", "return !p.canHold(i)\n", "return false\n"},
		[3]string{"a node that is not heard steps", " && !slices.Contains(p.suspects, m.self)", ""},
		[3]string{"silent guards make a majority", "p.voter && p.flags&flagSilent == 0", "p.voter"},
		[3]string{"a stopped guard steps at once", ", now-s.checkedAt > m.prof.promise:", ":"},
		[3]string{"the holder gets no time after a fault of all", "max(c.since, s.inTouchFrom+m.prof.promise)", "c.since"},
		[3]string{"a holder that starts gets no time", "k >= 0 && !m.peers[k].wasFit", "k < -1"},
		[3]string{"the order does not count", "int64(m.ahead(now, i, position)) * m.prof.promise", "0"},
		[3]string{"a successor waits for ever for the one before it", "int64(m.ahead(now, i, position)) * m.prof.promise", "int64(m.ahead(now, i, position)) << 50"},
		[3]string{"all successors take the same epoch", " + uint64(position)", ""},
		[3]string{"one node's suspicion is enough", "return p.confirmed\n", "return true\n"},
		[3]string{"an old report counts", "case c.seq == p.seq && c.epoch != v.known:", "case false:"},
		[3]string{"a placement that cannot reach its node stays", "&& p.applied < overdue:", "&& false:"},
		[3]string{"a lagging node keeps its place", "first = lags", "_ = lags"},
		[3]string{"a successor that cannot hold is waited for", "p.id == v.knownNode || !p.canHold(i)", "p.id == v.knownNode"},
		[3]string{"a new guard does not resume a step", "\tm.resume(v)\n", ""},
	),
	successionRules("vip/internal/lease/vacancy.go", "./vip/internal/lease", "LastingFaults|Vacancy",
		[3]string{"a wait has no deadline", "vacancyLimit = int64(time.Second)", "vacancyLimit = int64(time.Hour)"},
		[3]string{"no peer vouches for an unheard holder", "if k < 0 || m.peers[k].present()", "if true || m.peers[k].present()"},
		[3]string{"a peer vouches for a failed holder", "vacant: p.vacant && !p.suspect", "vacant: false"},
		[3]string{"a first probe is a vacancy", "!= 0 || probes", "!= 0 || probes && false"},
	),
	successionRules("vip/internal/lease/tolerance.go", "./vip/internal/lease", "FailoverAfter",
		[3]string{"a majority ignores failover_after", "-unnoticed+m.tolerance()", "-unnoticed"},
		[3]string{"one of two ignores failover_after", "return seen.at + m.tolerance()", "return 0"},
		[3]string{"failover_after delays a known death", "&& p.hasLeft(i)", "&& false"},
	),
	successionRules("vip/internal/lease/configure.go", "./vip/internal/lease", "TestSuccessor",
		[3]string{"a restart of all guards forgets the steps", "s.Steps[pl.VIP]; ok", "s.Steps[pl.VIP]; ok && false"},
	),
	successionRules("vip/internal/lease/grant.go", "./vip/internal/lease", "TestSuccessor",
		[3]string{"two nodes keep the same epoch", "node != v.knownNode && e != (model.Epoch{})", "m.lone.pair && e != (model.Epoch{})"},
	),
	successionRules("cluster/internal/store/blank.go", "./cluster", "NewDatabase",
		[3]string{"a node with an empty log votes", "s.blank.Store(n != 0)", "s.blank.Store(n > 1)"},
	),
	successionRules("cluster/election.go", "./cluster", "SlowDisks|SlowVoter",
		[3]string{"elections do not wait for slow disks", "return raftTimeout, roundMost", "return raftTimeout, raftTimeout"},
	),
	successionRules("internal/fact/table_fitness.go", "./test/sim", "DiskHangs|NeedsNoDisk",
		[3]string{"a holder whose disk hangs stays", "Effect: Evicts, Lasts: StallPatience", "Effect: Bars, Lasts: StallPatience"},
	),
	successionRules("state/succession.go", "./state", "Step|Generations",
		[3]string{"a placement undoes a step that the leader has not heard of", "max(v.Cluster.Generation, old.Generation)", "max(v.Cluster.Generation, v.Cluster.StepGeneration)"},
		[3]string{"a group follows the highest generation", "a != b {", "a != b && false {"},
	),
)
