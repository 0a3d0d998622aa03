package provisional

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/base/durable"
	"github.com/skeinlb/skein/state"
)

// certificates is what ACME has stored without a leader. Keys are sealed, as in the log.
type certificates struct {
	Managed  []state.Managed
	Accounts []state.Account
}

func (c certificates) size() int { return len(c.Managed) + len(c.Accounts) }

func readCertificates(file string) (c certificates, err error) {
	b, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &c)
	}
	return c, err
}

func (c certificates) write(file string) error {
	if c.size() == 0 {
		return durable.Remove(file)
	}
	b, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return durable.WriteFile(file, b, 0o600)
}

func byName(a, b state.Managed) int {
	return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Directory, b.Directory))
}

func byDirectory(a, b state.Account) int { return cmp.Compare(a.Directory, b.Directory) }

// merge returns the sorted union of both lists. Of two equal elements it keeps that of newer.
func merge[T state.Managed | state.Account](newer, older []T, compare func(a, b T) int) []T {
	all := slices.Concat(newer, older)
	slices.SortStableFunc(all, compare)
	return slices.CompactFunc(all, func(a, b T) bool { return compare(a, b) == 0 })
}

func (c certificates) over(v *state.View) *state.View {
	if c.size() == 0 {
		return v
	}
	next := *v
	next.ManagedCertificates = merge(c.Managed, v.ManagedCertificates, byName)
	next.Accounts = merge(c.Accounts, v.Accounts, byDirectory)
	return &next
}

// Renewed returns v with the certificates that were renewed without a leader, and the local ones.
func (o *Overlay) Renewed(v *state.View) *state.View {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.signer.Over(o.certificates.over(o.files.over(v)))
}

// Store takes the place of the log for ACME. It refuses a new key for the cluster's account, because
// the other nodes could not use the account any more.
func (o *Overlay) Store(_ context.Context, cmd state.Command) error {
	o.turn <- struct{}{}
	defer func() { <-o.turn }()
	v, next := o.views.Get(), o.certificates
	if _, err := v.Preview(cmd); err != nil {
		return err
	}
	switch c := cmd.(type) {
	case state.PutManaged:
		c.Managed.Index = v.Index + 1
		for _, m := range next.Managed { // The data plane reports only the highest that it answers.
			c.Managed.Index = max(c.Managed.Index, m.Index+1)
		}
		next.Managed = merge([]state.Managed{c.Managed}, next.Managed, byName)
	case state.PutAccount:
		was, known := o.opts.Views.Get().Account(c.Account.Directory)
		if known && !(bytes.Equal(was.Key, c.Account.Key) && bytes.Equal(was.Next, c.Account.Next)) {
			return cluster.ErrNoLeader
		}
		c.Account.Index = max(c.Expect, v.Index) + 1
		next.Accounts = merge([]state.Account{c.Account}, next.Accounts, byDirectory)
	default:
		return cluster.ErrNoLeader
	}
	o.setCertificates(next)
	return nil
}

// setCertificates publishes and stores c. They are served even if the disk fails. o.turn is held.
func (o *Overlay) setCertificates(c certificates) {
	o.publish(func() { o.certificates = c })
	if err := c.write(o.opts.File); err != nil {
		o.opts.Log.Error("certificates that were renewed without a leader cannot be stored", "err", err)
	}
}

// pendingCertificates drops what is no newer than v, and returns the commands for the rest.
func (o *Overlay) pendingCertificates(v *state.View) (pending []state.Command) {
	o.turn <- struct{}{}
	defer func() { <-o.turn }()
	var kept certificates
	for _, a := range o.certificates.Accounts {
		if _, known := v.Account(a.Directory); !known {
			kept.Accounts, pending = append(kept.Accounts, a), append(pending, state.PutAccount{Account: a})
		}
	}
	for _, m := range o.certificates.Managed {
		if logged, _ := v.Managed(m.Name, m.Directory); m.Issued.After(logged.Issued) && v.Orders(m.Name) {
			kept.Managed, pending = append(kept.Managed, m), append(pending, state.PutManaged{Managed: m, Expect: logged.Index})
		}
	}
	if kept.size() != o.certificates.size() {
		o.setCertificates(kept)
	}
	return pending
}
