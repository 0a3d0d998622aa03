package state

import (
	"bytes"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state/sticky"
)

// every returns one command of each kind, with all of its fields set.
func every() []Command {
	weight := 3
	founded := foundCmd()
	founded.Level, founded.At = 3, testTime.UTC()
	return []Command{
		founded,
		SetConfig{Text: []byte("x"), Scope: Scope{
			VIPs: []string{"a"}, Servers: []ServerKey{{"b/1", "s/1"}}, Tables: []sticky.Spec{table("b")},
			Lists: []string{"office"}, Certificates: []string{"www"}, Managed: []string{"acme:shop.example.com"},
		}, Message: "m", Author: "ann", At: testTime.UTC(), BasedOn: 0},
		Place{VIP: "a", Node: "lb1", Expect: Epoch{1, 2}},
		Unplace{VIP: "a", Expect: Epoch{1, 2}},
		SetServer{Backend: "b/1", Server: "s/1", State: Drain, Weight: &weight, By: "ann", At: testTime.UTC()},
		PutNode{Node: testNode("lb2", "c2"), Replaces: "c3", Level: 3},
		RemoveNode{Name: "lb2", Gossip: fixedKey('b', 16), Heartbeat: fixedKey('b', 32)},
		PutToken{ID: "t", SecretHash: []byte("hash"), Role: Witness, TTL: time.Hour, Uses: 2},
		UseToken{ID: "t", SecretHash: []byte("hash"), Role: Witness, By: "k"},
		RotateKeys{Gossip: fixedKey('c', 16), Heartbeat: fixedKey('c', 32), Keep: 2},
		StickyLearn{Batch: []byte{1, 2, 3}},
		Tick{ElapsedMs: 1000},
		Recover{Keep: []string{"lb1"}, Above: 3, Gossip: fixedKey('d', 16), Heartbeat: fixedKey('d', 32)},
		Move{VIP: "a", Node: "lb2", Expect: Epoch{1, 2}, Drain: time.Minute, Asked: true},
		SetNode{Name: "lb1", Drained: true, Drain: time.Minute, By: "ann", At: testTime.UTC()},
		PutCertificate{Name: "www", Pairs: []CertificatePair{{"ecdsa", []byte("chain"), []byte("sealed")}}, By: "ann", At: testTime.UTC()},
		RemoveCertificate{Name: "www", Algorithm: "rsa"},
		PutTicketKey{Key: []byte("sealed"), Expect: 7, Keep: 3},
		SetList{
			List: "office", Add: prefixes("198.18.1.0/24"), Remove: prefixes("198.18.1.7/32"), Clear: prefixes("2001:db8::/64"), ClearAll: true,
			By: "ann", At: testTime.UTC(),
		},
		SetMap{
			Map: "sites", Set: []config.MapEntry{{Key: "a.example.com", Backend: "b/1"}}, Remove: []string{"b.example.com"}, Clear: []string{"c.example.com"}, ClearAll: true,
			By: "ann", At: testTime.UTC(),
		},
		Adopt{VIP: "a", Node: "lb1", Epoch: Epoch{3, 9}, Expect: Epoch{1, 2}},
		Raise{To: 3, Version: "0.2.0", Members: []string{"lb1", "lb2"}},
		PutManaged{Expect: 3, By: "ann", At: testTime.UTC(), Managed: Managed{
			Name: "acme:shop.example.com", Directory: "https://ca.example.net/directory", Chain: []byte("chain"), Key: []byte("sealed"), Issued: testTime.UTC(),
			Account: "https://ca.example.net/account/1", Proof: "http-01", Renew: testTime.UTC(), Window: Window{testTime.UTC(), testTime.Add(time.Hour).UTC()},
			Why: "https://ca.example.net/why", Failures: 2, Error: "no answer", Failed: testTime.UTC(), Retry: testTime.Add(time.Minute).UTC(),
			Order: &Order{
				URL: "https://ca.example.net/order/1", Key: []byte("sealed"), By: "lb1", Begun: testTime.UTC(), Account: "https://ca.example.net/account/1", Replaces: "a.b",
				Challenges: []Challenge{{"http-01", "shop.example.com", "token", "token.print"}},
			},
		}},
		PutAccount{Account: Account{
			Directory: "https://ca.example.net/directory", Key: []byte("sealed"), URL: "https://ca.example.net/account/1", Contact: []string{"ops@example.com"},
		}, Expect: 3},
		RemoveManaged{Name: "acme:shop.example.com", By: "ann", At: testTime.UTC()},
		Confirm{Revision: 3, By: "ann", At: testTime.UTC()},
		PutUser{Name: "ann", New: true, Role: Operator, Hash: "$2a$...", Key: []byte("sealed"), By: "root@lb1", At: testTime.UTC()},
		RemoveUser{Name: "ann", By: "root@lb1", At: testTime.UTC()},
		EndSession{User: "ann", ID: "s1", Until: testTime.Add(time.Hour).UTC(), Key: []byte("sealed"), At: testTime.UTC()},
		PutUserToken{User: "ann", Token: UserToken{ID: "t1", SecretHash: []byte("hash"), Ends: testTime.Add(time.Hour).UTC(), By: "root@lb1", At: testTime.UTC()}},
		RemoveUserToken{User: "ann", ID: "t1", By: "root@lb1", At: testTime.UTC()},
		PutSecret{Name: "db", Value: []byte("sealed"), By: "ann", At: testTime.UTC()},
		RemoveSecret{Name: "db", By: "ann", At: testTime.UTC()},
		Annotated{RemoveSecret{Name: "db"}, Annotation{By: "ann", At: testTime.UTC(), Why: "unused"}},
		RecordEvents{Expect: 3, Events: []Event{{
			Subject: "vip a", State: "lb2", Node: "lb1", At: testTime.UTC(), Kind: "vip", What: "moved", Name: "a", Why: "a test", By: "ann", From: "lb1", To: "lb2", Severity: "warning",
		}}},

		// Fields that came later.
		SetServer{Backend: "b/1", Server: "s/1-192.0.2.1", State: Drain, By: "ann", At: testTime.UTC(), Of: "s/1"},
		SetConfig{Text: []byte("x"), At: testTime.UTC(), BasedOn: 3, Confirm: time.Minute},
		SetConfig{Text: []byte("x"), Scope: Scope{Maps: []string{"sites"}}, At: testTime.UTC(), BasedOn: 3},
		SetConfig{Text: []byte("x"), At: testTime.UTC(), BasedOn: 3, DropEntries: true},
		SetConfig{Text: []byte("x"), Scope: Scope{Secrets: []string{"db"}}, At: testTime.UTC(), BasedOn: 3},
		Move{VIP: "a", Node: "lb2", Expect: Epoch{1, 2}, Drain: time.Minute, Asked: true, By: "ann", At: testTime.UTC()},
		RemoveCertificate{Name: "www", By: "ann", At: testTime.UTC()},
		RemoveNode{Name: "lb2", Gossip: fixedKey('b', 16), Heartbeat: fixedKey('b', 32), By: "ann", At: testTime.UTC()},
		RevertCertificate{Name: "www", By: "ann", At: testTime.UTC()},
		ExpireListEntries{Now: testTime.UTC()},
		SetList{List: "office", Add: prefixes("198.18.1.0/24"), Until: testTime.UTC()},
		RevertSecret{Name: "db", By: "ann", At: testTime.UTC()},
		SetSuccessors{VIPs: []Succession{{VIP: "public", Expect: Epoch{1, 7}, Node: "lb2", Epoch: Epoch{2, 7}, Successors: []string{"lb3", "lb2"}}}},
		PlaceAll{Places: []Place{{VIP: "public", Node: "lb1", Expect: Epoch{1, 7}}}},
		SetConfig{Text: []byte("x"), At: testTime.UTC(), BasedOn: 3, Undo: 2},
		SetConfig{Text: []byte("x"), At: testTime.UTC(), BasedOn: 3, Replace: true, Settings: []Setting{
			{Kind: ServerSetting, Object: "b/1", Key: "s/1-192.0.2.1", Value: "drain", Weight: 3, Of: "s/1", By: "ann", At: testTime.UTC()},
		}},
		Annotated{RemoveSecret{Name: "db"}, Annotation{After: new(uint64(7))}},
		PutToken{ID: "t", SecretHash: []byte("hash"), Role: Witness, TTL: time.Hour, Uses: 2, Ends: testTime.UTC(), By: "ann"},
		NoteJoinSecret{ID: "s"},
		RevokeToken{ID: "t", By: "ann", At: testTime.UTC()},
		BeginRotation{Number: 1, CA: CA{CertPEM: []byte("c"), KeyPEM: []byte("k")}, Link: []byte("l"), By: "ann", At: testTime.UTC()},
		OfferNodeKey{Name: "lb1", From: "c1", PublicKey: []byte("p")},
		UseNodeKey{Name: "lb1", PublicKey: []byte("p"), Rotation: 1},
		AdvanceRotation{
			Number: 1, From: RotatingNodes, Gossip: fixedKey('e', 16), Heartbeat: fixedKey('e', 32),
			SealID: []byte("i"), Seals: map[string][]byte{"c1": []byte("s")},
		},
		Reseal{Values: map[string][]byte{"f": []byte("s")}},
		Choose{Backend: "db", Server: "a", Address: "192.0.2.1:5432", Expect: Epoch{1, 7}, By: "ann", Why: "b is down", At: testTime.UTC()},
		Choose{Backend: "db", Server: "db1", Address: "192.0.2.1:5432", Above: Epoch{1, 9}, At: testTime.UTC()},
		RetireChoice{Backend: "db", Expect: Epoch{1, 8}, Forget: true},
		SetKeeper{Node: "lb1", Keeps: true, Resigned: Epoch{1, 8}},
		TakeOver{Node: "lb2", After: 9, Present: []string{"lb2"}, Holders: map[string]string{"public": "lb2"}},
		SettleChoice{Backend: "db", Epoch: Epoch{1, 8}},
		SetConfig{Text: []byte("x"), At: testTime.UTC(), Scope: Scope{Singles: []string{"db"}}},
		EditServer{ServerKey{"b", "s"}, ServerEntry{"192.0.2.1:80", 3, "ann", testTime.UTC()}, true},
		SetServers{Each: []SetServer{{Backend: "b", Server: "s", State: Drain, By: "ann", At: testTime.UTC()}}},
		WithdrawCertificates{Names: []string{"shop"}, Undo: true, By: "ann", At: testTime.UTC()},
		SetConfig{Text: []byte("x"), At: testTime.UTC(), BasedOn: 3, Kind: ByReload},
		SetConfig{Text: []byte("x"), At: testTime.UTC(), BasedOn: 3, Replace: true, Settings: []Setting{{Kind: EntrySetting, Object: "b", Key: "s"}}},
		SetConfig{Text: []byte("x"), At: testTime.UTC(), BasedOn: 3, Confirm: time.Minute, Watch: true, StandingWatch: true},
		AddCertificates{[]NewCertificate{{"www", []CertificatePair{{"ecdsa", []byte("chain"), []byte("sealed")}}}}, "ann", testTime.UTC()},
		SetSplit{"shop/default", SplitEntry{config.SplitEntry{Shares: blueAndGreen(0), Failed: []string{"green"}}, "ann", testTime.UTC()}, 3},
		StartShift{"shop/default", blueAndGreen(0), 3, "green", []int{5, 100}, time.Minute, "ann", testTime.UTC()},
		MoveShift{"shop/default", 9, ShiftFailed, "errors", StepCounts{50, 10, 950, 1}, "node lb1", testTime.UTC()},
	}
}

func prefixes(text ...string) (ps []netip.Prefix) {
	for _, t := range text {
		ps = append(ps, netip.MustParsePrefix(t))
	}
	return ps
}

func TestCommandsAreReadBackAsTheyWereWritten(t *testing.T) {
	for _, c := range every() {
		b := Encode(c)
		got, err := Decode(b)
		if err != nil {
			t.Errorf("%T: %v", c, err)
		} else if d := cmp.Diff(c, got, cmp.Comparer(func(a, b netip.AddrPort) bool { return a == b }), cmp.Comparer(func(a, b netip.Prefix) bool { return a == b })); d != "" {
			t.Errorf("%T came back otherwise:\n%s", c, d)
		}
	}
}

// These commands from the first released log must still decode.
func TestTheLogOfTheFirstVersionIsRead(t *testing.T) {
	for _, text := range []string{
		`3{"VIP":"a","Node":"lb1","Expect":{"Generation":1,"Index":2}}`,
		`5{"Backend":"b","Server":"s","State":"drain","Weight":null,"By":"ann","At":"2026-01-02T03:04:05Z"}`,
		`7{"Name":"lb2","Gossip":"YQ==","Heartbeat":"YQ=="}`,
		`12{"ElapsedMs":1000}`,
	} {
		kind, body, _ := strings.Cut(text, "{")
		var k byte
		_, _ = fmt.Sscan(kind, &k)
		b := append([]byte{k}, "{"+body...)
		c, err := Decode(b)
		if err != nil {
			t.Errorf("%s: %v", text, err)
		} else if got := Encode(c); !bytes.Equal(got, b) {
			t.Errorf("%s is written as %s now", text, got)
		}
	}
}
