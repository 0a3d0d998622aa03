package provisional

import (
	"context"
	"log/slog"
	"net/netip"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// start runs an Overlay without a leader. It must propose nothing.
func start(t *testing.T, v *state.View) *Overlay {
	v.Cluster = state.Cluster{ID: "c", Level: state.Level}
	o := New(Options{
		Log: slog.New(slog.DiscardHandler), File: filepath.Join(t.TempDir(), "provisional.json"),
		Views: new(watch.Value[*state.View]), Leadership: new(watch.Value[cluster.Leadership]),
		Propose:    func(_ context.Context, cmd state.Command) error { t.Errorf("proposed %+v", cmd); return nil },
		TicketLife: time.Minute,
		NextTicketKey: func(v *state.View) (state.PutTicketKey, error) {
			return state.PutTicketKey{Key: []byte("sealed"), Keep: 2, Expect: newestTicket(v)}, nil
		},
		TakeBack: func(v *state.View, _ string) (state.SetConfig, error) {
			return state.SetConfig{Text: []byte("# former"), BasedOn: v.Revision.Number}, nil
		},
	})
	o.opts.Views.Set(v)
	o.Start()
	go o.Run(t.Context())
	return o
}

func TestTimedBanEndsWithoutALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var timed, lasting state.ListEntry
		timed.Prefix, timed.Until = netip.MustParsePrefix("192.0.2.1/32"), time.Now().Add(time.Minute)
		lasting.Prefix = netip.MustParsePrefix("192.0.2.2/32")
		o := start(t, &state.View{Lists: map[string][]state.ListEntry{"banned": {timed, lasting}}})
		for _, want := range []int{2, 1} {
			time.Sleep(31 * time.Second)
			if got := o.Views().Get().Lists["banned"]; len(got) != want {
				t.Errorf("got %v, want %d entries", got, want)
			}
		}
	})
}

// While this node was cut off, the majority has confirmed the revision and renewed the certificate.
func TestMajorityOverrulesProvisionalChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := state.Managed{Name: "acme:a.example.com", Directory: "https://ca.example", Issued: time.Now()}
		logged := state.View{
			Config: &config.Config{}, Scope: state.Scope{Managed: []string{m.Name}},
			Revision:    state.ConfigRevision{Number: 2, Index: 9, Text: []byte("# trial")},
			Unconfirmed: &state.Unconfirmed{Revision: 2, Within: time.Minute},
		}
		o := start(t, &logged)
		time.Sleep(62 * time.Second)
		if err := o.Store(t.Context(), state.PutManaged{Managed: m}); err != nil {
			t.Fatal(err)
		}
		if v := o.Views().Get(); string(v.Revision.Text) != "# former" || len(v.ManagedCertificates) != 1 {
			t.Fatalf("alone: %q, %v", v.Revision.Text, v.ManagedCertificates)
		}

		m.Issued = time.Now()
		decided := logged
		decided.Unconfirmed, decided.ManagedCertificates = nil, []state.Managed{m}
		o.opts.Views.Set(&decided)
		o.opts.Leadership.Set(cluster.Leadership{Leader: "lb2"})
		time.Sleep(5 * time.Second)
		if stored, err := readCertificates(o.opts.File); o.Views().Get() != &decided || stored.size() > 0 || err != nil {
			t.Errorf("something is left: %+v, %v", stored, err)
		}
	})
}

func TestTicketKeysRotateWithoutALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logged := state.View{Tickets: []state.TicketKey{{Number: 7}}}
		o := start(t, &logged)
		before := logged.Tickets[0].Number
		for range 3 {
			time.Sleep(61 * time.Second)
			keys := o.Views().Get().Tickets
			if len(keys) != 2 || keys[0].Number == before || keys[1].Number != before {
				t.Fatalf("after key %d: %v", before, keys)
			}
			before = keys[0].Number
		}
		next := logged
		next.Tickets = []state.TicketKey{{Number: 8}}
		o.opts.Views.Set(&next)
		synctest.Wait()
		if keys := o.Views().Get().Tickets; keys[0].Number != 8 {
			t.Errorf("the leader's key is not in use: %v", keys)
		}
	})
}

func TestFilesAreServedUntilTheLogHasAnotherVersion(t *testing.T) {
	v := &state.View{
		Scope:        state.Scope{Secrets: []string{"db", "users"}},
		Secrets:      []state.Secret{{Name: "db", Index: 3}, {Name: "users", Index: 4}},
		Certificates: []state.Certificate{{Name: "shop", Index: 5}},
	}
	f := files{
		certificates: []state.Certificate{{Name: "shop", Index: 5, By: "file"}},
		secrets:      []state.Secret{{Name: "users", Index: 4, By: "file"}},
	}
	got := f.over(v)
	if got.Secrets[1].By != "file" || got.Certificates[0].By != "file" || got.Certificates[0].Index == 5 {
		t.Fatalf("got %+v and %+v", got.Secrets, got.Certificates)
	}
	v.Secrets[0].Index = 6
	if f.over(v).SecretsIndex() == got.SecretsIndex() {
		t.Error("the change of another secret is hidden")
	}
	v.Secrets[1].Index, v.Certificates[0].Index = 7, 8
	if got := f.over(v); got.Secrets[1].By != "" || got.Certificates[0].By != "" {
		t.Errorf("the files have overruled the log: %+v and %+v", got.Secrets, got.Certificates)
	}
}
