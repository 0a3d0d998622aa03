package state

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state/sticky"
)

func blueAndGreen(green int) []config.Share {
	return []config.Share{{Backend: "blue", Weight: 100}, {Backend: "green", Weight: green}}
}

// random makes a command that may or may not make sense.
func random(r *rand.Rand, l *log) Command {
	v := l.Views().Get()
	node := func() string { return fmt.Sprintf("lb%d", r.IntN(6)) }
	cert := func() string { return fmt.Sprintf("c%d", r.IntN(30)) }
	vip := func() string { return fmt.Sprintf("vip%d", r.IntN(4)) }
	server := func() ServerKey { return ServerKey{fmt.Sprintf("b%d", r.IntN(3)), fmt.Sprintf("s/%d", r.IntN(3))} }
	epoch := func(vip string) Epoch {
		if r.IntN(5) == 0 {
			return Epoch{1, r.Uint64N(100)}
		}
		return v.Placements[vip].Epoch
	}
	switch r.IntN(45) {
	case 44:
		c := AddCertificates{By: "ann", At: testTime}
		for range r.IntN(4) {
			c.Each = append(c.Each, NewCertificate{[]string{vip(), cert()}[r.IntN(2)], []CertificatePair{{"ecdsa", []byte(cert()), []byte("key")[r.IntN(4):]}}})
		}
		return c
	case 43:
		return WithdrawCertificates{[]string{vip()}, r.IntN(3) == 0, "ann", testTime}
	case 40:
		return SetSplit{Split: vip(), SplitEntry: SplitEntry{config.SplitEntry{Shares: blueAndGreen(r.IntN(4) - 1)}, "ann", testTime}}
	case 41:
		return StartShift{vip(), blueAndGreen(0), 0, "green", []int{5, 25, 100}[r.IntN(3):], time.Minute, "ann", testTime}
	case 42:
		split, to := vip(), []ShiftState{ShiftRunning, ShiftHeld, ShiftFailed, ShiftStopped, ShiftDone}[r.IntN(5)]
		return MoveShift{Split: split, StepIndex: v.Shifts[split].StepIndex, To: to, At: testTime}
	case 38:
		address := []string{"", "192.0.2.1:80"}[r.IntN(2)]
		return EditServer{server(), ServerEntry{address, r.IntN(3), "ann", testTime}, r.IntN(4) == 0}
	case 39:
		var c SetServers
		for range r.IntN(3) {
			k := server()
			c.Each = append(c.Each, SetServer{Backend: k.Backend, Server: k.Server, State: Drain, By: "ann", At: testTime})
		}
		return c
	case 36:
		return PutSecret{Name: vip(), Value: []byte(cert()), By: "ann", At: testTime}
	case 37:
		return RemoveSecret{Name: vip(), By: "ann", At: testTime}
	case 35:
		c := SetMap{Map: []string{"m0", "m1"}[r.IntN(2)], ClearAll: r.IntN(6) == 0, By: "ann", At: testTime}
		for range r.IntN(3) {
			c.Set = append(c.Set, config.MapEntry{Key: cert(), Backend: server().Backend})
			c.Remove = append(c.Remove, cert())
			c.Clear = append(c.Clear, cert())
		}
		return c
	case 23:
		return PutUser{Name: vip(), New: r.IntN(3) > 0, Role: append(UserRoles(), "")[r.IntN(4)], Hash: cert(), Key: []byte(cert()), By: "ann", At: testTime}
	case 24:
		if r.IntN(3) == 0 {
			return RemoveUser{Name: vip(), By: "ann", At: testTime}
		}
		end := EndSession{User: vip(), ID: cert(), Until: testTime.Add(time.Hour), Key: []byte("next"), At: testTime.Add(time.Duration(r.IntN(90)) * time.Minute)}
		if end.At.Minute()%4 == 0 {
			return NoteJoinSecret{ID: end.ID}
		}
		return end
	case 25:
		id := fmt.Sprint(r.IntN(3))
		if r.IntN(2) == 0 {
			return RemoveUserToken{User: vip(), ID: id, By: "ann", At: testTime}
		}
		return PutUserToken{User: vip(), Token: UserToken{ID: id, SecretHash: []byte("hash"), Ends: testTime.Add(time.Hour), By: "ann", At: testTime}}
	case 34:
		return Raise{To: min(v.Level()+1, Level), Members: []string{"lb0", "lb1", "lb2", "lb3", "lb4", "lb5"}}
	case 30, 31:
		c := PutCertificate{Name: vip(), By: "ann", At: testTime}
		for _, alg := range []string{"ecdsa", "rsa"} {
			if r.IntN(2) == 0 {
				c.Pairs = append(c.Pairs, CertificatePair{alg, []byte(cert()), []byte("key")})
			}
		}
		return c
	case 32:
		return RemoveCertificate{Name: vip(), Algorithm: []string{"", "", "rsa"}[r.IntN(3)]}
	case 33:
		c := PutTicketKey{Key: []byte(cert()), Keep: r.IntN(4)}
		if len(v.Tickets) > 0 {
			c.Expect = v.Tickets[0].Number
		}
		return c
	case 0, 1:
		c := SetConfig{Text: fmt.Appendf(nil, "# %d\n", r.IntN(100)), Author: "ann", Message: "m", At: testTime}
		c.BasedOn = v.Revision.Number - r.Uint64N(2)
		for i := range 4 {
			if r.IntN(3) > 0 {
				c.Scope.VIPs = append([]string{fmt.Sprintf("vip%d", i)}, c.Scope.VIPs...)
			}
		}
		for i := range 4 {
			if r.IntN(8) == 0 {
				c.Scope.Certificates = append(c.Scope.Certificates, fmt.Sprintf("vip%d", i))
			}
		}
		for range r.IntN(8) {
			c.Scope.Servers = append(c.Scope.Servers, server())
		}
		if r.IntN(4) == 0 {
			c.Scope.Secrets = []string{vip()}
		}
		c.Scope.Maps, c.DropEntries = []string{"m1", "m0"}[:r.IntN(3)], r.IntN(2) == 0
		if v.KeepsReplaced() && c.DropEntries {
			c.Undo = v.Revision.Number - min(v.Revision.Number, uint64(len(c.Scope.Servers)))
		}
		for i := range r.IntN(3) {
			c.Scope.Tables = append(c.Scope.Tables, table(fmt.Sprintf("b%d", i)))
		}
		return c
	case 2, 3:
		name := vip()
		return Place{VIP: name, Node: node(), Expect: epoch(name)}
	case 4:
		name := vip()
		return Unplace{VIP: name, Expect: epoch(name)}
	case 5, 6:
		k := server()
		c := SetServer{Backend: k.Backend, Server: k.Server, By: "ann", At: testTime}
		c.State = []AdminState{"", Enabled, Drain, Disabled}[r.IntN(4)]
		if w := r.IntN(300) - 2; w%2 == 0 {
			c.Weight = &w
		} else if w%3 == 0 {
			c.Server, c.Of = c.Server+"-192.0.2.1", c.Server
		}
		return c
	case 7, 8:
		n := testNode(node(), cert())
		if r.IntN(4) == 0 {
			n.Role = Witness
		}
		c := PutNode{Node: n, Level: Level - 7 + r.IntN(8)}
		if old, ok := v.Node(n.Name); ok && r.IntN(2) == 0 {
			c.Replaces = old.Fingerprint
		}
		return c
	case 9:
		return RemoveNode{Name: node(), Gossip: fixedKey(byte(r.IntN(200)), 32), Heartbeat: fixedKey(byte(r.IntN(200)), 32)}
	case 10:
		return PutToken{ID: cert(), SecretHash: []byte("hash"), Role: Balancer, Uses: r.IntN(3),
			TTL: time.Duration(r.IntN(30)) * time.Second}
	case 11:
		id := cert()
		if len(v.Tokens) > 0 {
			id = v.Tokens[r.IntN(len(v.Tokens))].ID
		}
		return UseToken{ID: id, SecretHash: []byte("hash"), Role: Balancer, By: node()}
	case 12:
		return RotateKeys{Gossip: fixedKey(byte(r.IntN(200)), 16), Heartbeat: fixedKey(byte(r.IntN(200)), 32), Keep: r.IntN(3)}
	case 13:
		c := Recover{Gossip: fixedKey(byte(r.IntN(200)), 32), Heartbeat: fixedKey(byte(r.IntN(200)), 32)}
		for _, n := range v.Nodes {
			if r.IntN(5) > 0 {
				c.Keep = append(c.Keep, n.Name)
			}
		}
		if r.IntN(6) > 0 { // it ends all placements, and there would be hardly any moves
			return Tick{ElapsedMs: 500}
		}
		return c
	case 17, 19, 20, 21, 22:
		name, to := vip(), node()
		if r.IntN(2) == 0 && len(v.Nodes) > 0 { // A random name is seldom that of a member.
			to = v.Nodes[r.IntN(len(v.Nodes))].Name
		}
		return Move{VIP: name, Node: to, Expect: epoch(name), Drain: time.Duration(r.IntN(9)) * time.Second, Asked: r.IntN(2) == 0}
	case 18:
		return SetNode{Name: node(), Drained: r.IntN(2) == 0, Drain: time.Duration(r.IntN(9)) * time.Second, By: "ann", At: testTime}
	case 14, 15, 16:
		return Tick{ElapsedMs: r.Uint64N(5000)}
	}
	for range 40 {
		table, key := sticky.ID(fmt.Sprintf("b%d", r.IntN(3))), sticky.Key{byte(r.IntN(200)), byte(r.IntN(4))}
		l.Tables().Learn(table, key, r.Uint64N(5), time.Minute)
	}
	batch, _ := l.Tables().Drain(50)
	return StickyLearn{Batch: batch}
}
