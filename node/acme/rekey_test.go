package acme

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/skeinlb/skein/node/acme/acmetest"
	"github.com/skeinlb/skein/state"
)

// askForAKey is what the API does when somebody wants another key for the account.
func (l *ledger) askForAKey(a *acmetest.Authority) {
	acct, _ := l.view().Account(a.Directory)
	l.must(acct.AskForKey(time.Now()))
}

// The account gets another key and stays the same account, also when a leader loses its power after any step of that.
func TestTheAccountsKeyIsChangedOnce(t *testing.T) {
	for _, dies := range []string{"never", "before the authority hears of it", "before the response"} {
		t.Run(dies, func(t *testing.T) {
			inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
				l.apply(fmt.Sprintf("directory = %q", a.Directory), shop)
				stop := lead(l.keeper("lb1", a))
				l.until("there is a certificate", time.Minute, func() bool { m := l.shop(); return m.Has() })
				before, _ := l.view().Account(a.Directory)
				stopped := make(chan struct{})
				off := func(step string) {
					if step == acmetest.NewKey {
						a.Before, a.After = nil, nil
						go func() { stop(); close(stopped) }()
						time.Sleep(2 * lingerTime) // the request is given up
					}
				}
				switch dies {
				case "before the authority hears of it":
					a.Before = off
				case "before the response":
					a.After = off
				}
				l.askForAKey(a)
				if dies != "never" {
					<-stopped
					if now, _ := l.view().Account(a.Directory); now.Next == nil {
						t.Fatalf("the next key is not stored: %+v", now)
					}
					stop = lead(l.keeper("lb2", a))
				}
				defer func() { stop() }()
				l.until("the key is changed", 5*time.Minute, func() bool { now, _ := l.view().Account(a.Directory); return now.Asked.IsZero() })
				now, _ := l.view().Account(a.Directory)
				if now.URL != before.URL || now.Next != nil || bytes.Equal(now.Key, before.Key) {
					t.Errorf("%+v", now)
				}
				first := l.shop()
				time.Sleep(2 * time.Hour)
				next, err := first.Ask(time.Now())
				if err != nil {
					t.Fatal(err)
				}
				l.must(state.PutManaged{Managed: next, Expect: first.Index})
				l.until("the next certificate comes by the new key", time.Hour, func() bool { return l.shop().Issued.After(first.Issued) })
				counts(t, a, map[string]int{acmetest.NewKey: 1, acmetest.NewOrder: 2})
				if got := l.shop().Account; got != before.URL {
					t.Errorf("it was ordered by %s", got)
				}
			})
		})
	}
}
