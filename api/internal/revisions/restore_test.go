package revisions_test

import (
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/kit"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

func sealed(t *testing.T, purpose, value string) []byte {
	t.Helper()
	b, err := cert.SealKey(make([]byte, 32)).Seal(purpose, []byte(value))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// setKeys gives the certificate "shop" and the secret "key" that value.
func setKeys(t *testing.T, c *apitest.Cluster, value string) {
	t.Helper()
	pair := state.CertificatePair{Algorithm: "ecdsa", Chain: []byte(value), Key: sealed(t, cert.KeyPurpose("shop", "ecdsa"), value)}
	c.Must(t, state.PutCertificate{Name: "shop", Pairs: []state.CertificatePair{pair}})
	c.Must(t, state.PutSecret{Name: "key", Value: sealed(t, state.SecretPurpose("key"), value)})
}

func backupDifference(a, b *document.Backup) string {
	return cmp.Diff(a, b, cmpopts.IgnoreFields(document.Backup{}, "At", "Revision"), cmpopts.EquateComparable(netip.Prefix{}))
}

func TestARefusedRestoreReplacesNoKey(t *testing.T) {
	for _, c := range []struct {
		text    string
		basedOn uint64
		want    string
	}{
		{kit.SmallSite, 0, "another configuration has been applied"},
		{"list \"nobody-listens\" {}\n", 1, "the engine refuses"},
		{kit.SmallSite + "vip \"v\" { address = \"198.51.100.1/24\" }\n", 1, "the own address of node lb1"},
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster := apitest.New(t, "lb1")
			cluster.Must(t, kit.SetConfig(t, cluster, kit.SmallSite))
			setKeys(t, cluster, "old")
			old := kit.BackupOf(t, cluster)
			old.Text = c.text
			setKeys(t, cluster, "new")
			before := kit.BackupOf(t, cluster)
			_, err := cluster.Client(t, "lb1").Restore(client.WithForce(t.Context()), document.RestoreRequest{Backup: *old, BasedOn: &c.basedOn})
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
			if d := backupDifference(before, kit.BackupOf(t, cluster)); d != "" {
				t.Errorf("%s (-before +after):\n%s", c.want, d)
			}
		})
	}
}

func TestARestoreUndoesRuntimeChangesSinceTheBackup(t *testing.T) {
	c := apitest.New(t, "lb1")
	c.Must(t, kit.SetConfig(t, c, kit.SmallSite))
	b := kit.BackupOf(t, c)
	c.Must(t, state.SetServer{Backend: "b", Server: "s1", State: state.Disabled, Weight: new(7)})
	c.Must(t, state.SetList{List: "banned", Add: []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}})
	c.Must(t, state.SetMap{Map: "sites", Set: []config.MapEntry{{Key: "a.example.com", Backend: "b"}}})
	if _, err := c.Client(t, "lb1").Restore(t.Context(), document.RestoreRequest{Backup: *b, BasedOn: &b.Revision.Number}); err != nil {
		t.Fatal(err)
	}
	if d := backupDifference(b, kit.BackupOf(t, c)); d != "" {
		t.Errorf("(-saved +restored):\n%s", d)
	}
}

// After `skein cert rekey` the authority accepts only the new key.
func TestARestoreKeepsTheNewKeyOfAnAccount(t *testing.T) {
	const directory = "https://ca.example.net/directory"
	c := apitest.New(t, "lb1")
	c.Must(t, kit.SetConfig(t, c, kit.SmallSite))
	setKey := func(key string) {
		old, _ := c.Nodes["lb1"].View().Account(directory)
		c.Must(t, state.PutAccount{Expect: old.Index, Account: state.Account{
			Directory: directory, URL: "https://ca.example.net/account/7", Key: sealed(t, cert.AccountPurpose(directory), key),
		}})
	}
	setKey("old")
	b := kit.BackupOf(t, c)
	setKey("new")
	if _, err := c.Client(t, "lb1").Restore(t.Context(), document.RestoreRequest{Backup: *b, BasedOn: &b.Revision.Number}); err != nil {
		t.Fatal(err)
	}
	if got := kit.BackupOf(t, c).Accounts[0].Key; got != "new" {
		t.Errorf("the key is %q, want the new one", got)
	}
}

func TestANodeThatHasJustStartedMakesNoEmptyBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if b, err := apitest.Young(t, "lb1").Client(t, "lb1").Backup(t.Context()); err == nil {
			t.Errorf("got %+v, want an error", b)
		}
	})
}

// setLargeSecret stores a certificate, and a secret that needs level 13.
func setLargeSecret(t *testing.T, c *apitest.Cluster) {
	t.Helper()
	setKeys(t, c, "old")
	c.Must(t, state.PutSecret{Name: "users", Value: sealed(t, state.SecretPurpose("users"), strings.Repeat("x", 70<<10))})
}

// The checks of a restore need the cluster's level, which a node has to read first.
func TestANodeThatHasJustStartedReadsItsClusterBeforeARestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := kit.ClusterRunning(t, kit.SmallSite)
		setLargeSecret(t, from)
		b := kit.BackupOf(t, from)
		c := apitest.Young(t, "lb1")
		time.AfterFunc(time.Second, func() { c.Must(t, kit.Founding(12)) })

		_, err := c.Client(t, "lb1").Restore(t.Context(), document.RestoreRequest{Backup: *b, BasedOn: new(uint64(0))})

		if err == nil || !strings.Contains(err.Error(), "level 12") {
			t.Errorf("got %v, want a refusal that names level 12", err)
		}
	})
}

func TestARestoreSaysThatItEndsATrial(t *testing.T) {
	c := apitest.New(t, "lb1")
	c.Must(t, kit.SetConfig(t, c, kit.SmallSite))
	trial := kit.SetConfig(t, c, kit.SmallSite+"# on trial\n")
	trial.Confirm = time.Minute
	c.Must(t, trial)
	b := kit.BackupOf(t, c)
	done, err := c.Client(t, "lb1").Restore(t.Context(), document.RestoreRequest{Backup: *b, BasedOn: &b.Revision.Number})
	if err != nil || !strings.Contains(done.Notes, "revision 2 was not confirmed") {
		t.Errorf("got %+v, %v", done, err)
	}
}

func TestARestoreThatTheLevelForbidsReplacesNoSecret(t *testing.T) {
	from, to := apitest.New(t, "lb1"), apitest.Young(t, "lb1")
	key := make([]byte, 32)
	to.Must(t, state.Found{ClusterID: "c1", Gossip: key, Heartbeat: key, Level: 12, Node: from.Nodes["lb1"].View().Nodes[0]})
	from.Must(t, kit.SetConfig(t, from, kit.SmallSite))
	setLargeSecret(t, from)
	to.Must(t, kit.SetConfig(t, to, kit.SmallSite))
	before := to.Nodes["lb1"].View()
	_, err := to.Client(t, "lb1").Restore(t.Context(), document.RestoreRequest{Backup: *kit.BackupOf(t, from), BasedOn: &before.Revision.Number})
	if err == nil || to.Nodes["lb1"].View().Index != before.Index {
		t.Errorf("the state has changed: %v", err)
	}
}
