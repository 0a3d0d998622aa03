package main

// wideFault returns a fault that the wide schedules of test/sim must find.
func wideFault(name string, first edit, also ...edit) *mutant {
	return &mutant{Name: "wide: " + name, wide: true, file: first.file, old: first.old, new: first.new, also: also}
}

// foundBy names the tests for a fault whose situation the schedules meet too rarely.
func (m *mutant) foundBy(pkg, tests string) *mutant {
	m.wide, m.in, m.run = false, []string{pkg}, tests
	return m
}

const (
	gateFile     = "cluster/gate.go"
	electionFile = "cluster/election.go"
	decideFile   = "node/internal/single/decide.go"
	leaseFile    = "node/internal/single/cluster.go"
)

// wideMutants put back faults that 0.4.0 had.
var wideMutants = []*mutant{
	wideFault("a node that replays the log serves its history",
		edit{gateFile, "case own.Blank || !surveyed:", "case own.Blank:\ng.open()\ncase !surveyed:"}),
	wideFault("a founder with half of the log elects itself",
		edit{electionFile, "return never, never", "return raftTimeout, raftTimeout"},
		edit{"cluster/blank.go", "IsVoteTerm(key) && s.Blank()", "IsVoteTerm(key) && false"}),
	wideFault("an old disk serves beside a newer one",
		edit{gateFile, "if !peers.Ahead(own) {", "if true {"}),
	wideFault("a slow voter prevents an election",
		edit{electionFile, "return raftTimeout, roundMost", "return raftTimeout, raftTimeout"},
		edit{electionFile, "return e.voting && !e.decided()", "return false"}),
	wideFault("hanging disks block all changes",
		edit{electionFile, "return e.c.currentPace().Hangs && len(e.c.voters()) > 1", "return false"},
		edit{electionFile, "return errHangs", "return nil"},
	).foundBy("./cluster", "TwoHangingDisks"),
	wideFault("a removed backend keeps its sessions",
		edit{decideFile, "case !choice.Retired && !used[choice.Address]:", "case false:"},
	).foundBy("./test/sim", "SingleClosesWhenRemoved"),
	wideFault("a renamed backend loses its writer",
		edit{decideFile, "own := v.Choices[backend]\n", "own := v.Choices[backend]\nif true {\nreturn own\n}\n"}),
	wideFault("a move that is undone costs the holder its lease",
		edit{"vip/internal/lease/grant.go", "case v.held:\n\t\treturn m.leaseAt", "case v.held && v.placed.Node != m.name:\n\t\treturn m.leaseAt"},
		edit{"vip/internal/lease/decide.go", "case lapsed && v.heldEpoch != v.placed.Epoch:", "case false:"},
	).foundBy("./vip/internal/lease", "MoveThatIsUndone"),
	wideFault("a rollback leaves no writer",
		edit{decideFile, "inForce := from == logged && !logged.Retired", "inForce := from == logged"}),
	wideFault("the lease of single needs TCP",
		edit{"node/internal/single/lease.go", "n.Digest == c.summary.Digest &&", "false &&"}),
	wideFault("the lease of single counts members",
		edit{leaseFile, "voters: voters,", `voters: otherMembers(v, ""),`},
	).foundBy("./test/sim", "SingleIgnoresANodeThatHasJoined"),
}
