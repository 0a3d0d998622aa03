package main

import (
	"strings"
	"testing"
	"time"
)

func TestTheJudgeFindsEachKindOfFault(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	for want, spoil := range map[string]func(*record){
		"":                  func(*record) {},
		"first a GET":       func(r *record) { r.failures[0].kind = "GET" },
		"first a POST":      func(r *record) { r.failures[0].began = at(16) },
		"was not reported":  func(r *record) { r.messages[0].at = at(101) },
		"never resolved":    func(r *record) { r.messages = r.messages[:1] },
		"while it lasted":   func(r *record) { r.messages[1].at = at(99) },
		"a false outage":    func(r *record) { r.messages = append(r.messages, message{text: "outage: shop"}) },
		"0 mails":           func(r *record) { r.mails = r.mails[1:] },
		"3 mails":           func(r *record) { r.mails = append(r.mails, "RESOLVED", "RESOLVED") },
		"on lb1 (OK: true)": func(r *record) { r.verdicts[0].ok = true },
		"(OK: false)":       func(r *record) { r.verdicts[0].at = at(200) },
	} {
		r := &record{
			failures: []failure{{began: at(9), ended: at(20), kind: post}},
			messages: []message{{at: at(40), incident: "a", text: "warning: web3"}, {at: at(400), incident: "a", text: "RESOLVED", end: true}},
			mails:    []string{"warning: web3", "RESOLVED", "outage: shop"},
			verdicts: []verdict{{at: at(50), host: "lb1"}},
		}
		spoil(r)
		faults := judge(r, []*harm{{words: "web3", from: at(10), to: at(100), failsUntil: at(15), onlyKind: post}})
		if len(faults) != min(len(want), 1) || !strings.Contains(strings.Join(faults, ""), want) {
			t.Errorf("got %q, want %q", faults, want)
		}
	}
	if got := judgeGrowth([]usage{{1000, 100, 50}, {2000, 130, 60}}); len(got) != 1 || !strings.Contains(got[0], "descriptors") {
		t.Errorf("a leak of descriptors gives %q", got)
	}
}
