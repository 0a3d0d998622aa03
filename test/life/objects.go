package life

import (
	"fmt"
	"slices"
	"time"
)

// Object is a stored thing besides the configuration. Its value is a number, which starts at 0.
type Object string

// Secret keeps the winner's value in a reunion, unless only the loser has replaced it.
const Secret Object = "secret"

// A reunion keeps the winner's value of these.
const (
	Certificate Object = "imported certificate"
	Weight      Object = "weight of a server"
	NewToken    Object = "newest token of a user"
	Drain       Object = "drain of host 1"
)

// A reunion keeps the entries of both hosts. Each command adds one, and the value is their sum.
const (
	Ban       Object = "ban"
	ListEntry Object = "entry of a list"
	MapEntry  Object = "entry of a map"
)

// A reunion keeps the higher value of these. A revocation is 0 or 1.
const (
	Ordered          Object = "ordered certificate"
	Password         Object = "password"
	ManyBans         Object = "more bans than the history keeps"
	RemovedUser      Object = "removal of a user"
	LoweredRole      Object = "lowering of a role"
	RevokedToken     Object = "revocation of a token"
	RevokedJoinToken Object = "revocation of a join token"
)

var (
	revocations = []Object{RemovedUser, LoweredRole, RevokedToken, RevokedJoinToken}
	merged      = append([]Object{Ordered, Password}, revocations...)
	entries     = []Object{Ban, ListEntry, MapEntry}
	routine     = []Object{Ban, ManyBans, ListEntry, MapEntry, Ordered} // These start no takeover.
	objects     = append([]Object{Secret, Certificate, Weight, NewToken, Drain, Ban, ManyBans, ListEntry, MapEntry}, merged...)
)

// Store is implemented by a Pair whose operator also types commands.
type Store interface {
	Set(host int, o Object, value int) (succeeded bool)
	Get(host int, o Object) int
	Losses(host int) int // It counts the host's saved states.
}

// command changes a random object on one host.
func (s *schedule) command(i int) {
	h, o := &s.hosts[i], objects[s.dice.IntN(len(objects))]
	s.serial++
	value := s.serial
	if slices.Contains(revocations, o) || o == Drain {
		value = 1
	}
	if !h.up || max(s.hosts[0].values[o], s.hosts[1].values[o]) == value || o == ManyBans && s.flooded {
		return
	}
	s.Logf("life: host %d sets the %s to %d", i, o, value)
	if s.store.Set(i, o, value) {
		s.flooded = s.flooded || o == ManyBans
		h.set(o, value, s.serial)
	} else if s.together() || !s.strict && !slices.Contains(routine, o) {
		s.Fatalf("host %d refuses to set the %s", i, o)
	}
	s.Sleep(time.Second)
	s.judge()
}

func (s *schedule) judgeObjects(i int) {
	for _, o := range objects {
		want := s.hosts[i].values[o]
		s.Await(fmt.Sprintf("the %s is %d on host %d", o, want, i), func() bool { return s.store.Get(i, o) == want })
	}
}
