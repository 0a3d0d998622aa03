package filesync

import (
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

func TestAnEditWaitsForItsReloadAndAStaleCopyNeverUndoesIt(t *testing.T) {
	withPair(t, func(a, b *host) {
		a.write(edge, sites(2, 1))
		a.wantAlarm("file_differs", "`skein reload` on lb1 applies it")
		a.wantRunning(sites(1, 1))
		if got := a.follower.Status().Files; len(got) != 1 || got[0].Sum != "" || !got[0].Differs || got[0].Pending {
			a.Errorf("a draft is reported as %+v", got)
		}
		if r := a.reload(document.FileApplied); r.Committed == nil || len(r.Changes) == 0 || len(r.Nodes) != 2 || r.Harm != nil {
			a.Errorf("got %+v, want a harmless change on two nodes", r)
		}
		a.wantAlarm()
		want := []document.FileReport{{Object: "configuration", Path: a.node.Configuration, Sum: textSum([]byte(sites(2, 1)))}}
		if got := a.follower.Status().Files; !slices.Equal(got, want) {
			a.Errorf("got %+v, want %+v", got, want)
		}

		b.reload(document.FileDiffers)
		b.follower.NoteStop()
		b.start()
		b.wantAlarm("file_differs", "copy lb1:"+a.node.Configuration)
		b.wantRunning(sites(2, 1))
		b.write(edge, sites(2, 1))
		b.wantAlarm()
		b.reload(document.FileSame)
	})
}

func TestOnlyARestartOfTheServiceCountsAsAReload(t *testing.T) {
	for name, c := range map[string]struct {
		before func(*host)
		want   string
	}{
		"restart":               {func(h *host) { h.follower.NoteStop() }, sites(2, 1)},
		"crash":                 {func(*host) {}, sites(1, 1)},
		"crash after a restart": {func(h *host) { h.follower.NoteStop(); h.start() }, sites(1, 1)},
		"boot":                  {func(h *host) { h.follower.NoteStop(); h.boot = "second" }, sites(1, 1)},
		"unknown boot":          {func(h *host) { h.boot = ""; h.start(); h.follower.NoteStop() }, sites(1, 1)},
		"upgrade":               {func(h *host) { h.follower.NoteStop(); h.successor = true }, sites(1, 1)},
		"damaged memory":        {func(h *host) { h.follower.NoteStop(); h.write(memoryFile, "{") }, sites(1, 1)},
	} {
		t.Run(name, func(t *testing.T) {
			withPair(t, func(a, _ *host) {
				c.before(a)
				a.write(edge, sites(2, 1))
				a.start()
				a.wantRunning(c.want)
				a.write(edge, sites(3, 1)) // The start is over, so this is only a draft.
				awaitLooks()
				a.wantRunning(c.want)
			})
		})
	}
}

func TestABootAppliesAFileOnceEveryHostHasBootedWithIt(t *testing.T) {
	withPair(t, func(a, b *host) {
		a.write(edge, sites(2, 1))
		a.start()
		b.write(edge, sites(3, 1))
		b.start()
		b.write(edge, sites(2, 1))
		awaitLooks()
		a.wantRunning(sites(1, 1))
		b.start()
		a.wantRunning(sites(2, 1))
		a.wantAlarm()
		b.wantAlarm()
	})
}

func TestAListedHostThatHasNotJoinedHasNotAgreed(t *testing.T) {
	withPair(t, func(a, b *host) {
		boot := func(member netip.Addr) {
			for _, h := range []*host{a, b} {
				h.node.Members = []netip.Addr{member}
				h.write(edge, sites(2, 1))
				h.start()
			}
		}
		boot(netip.MustParseAddr("203.0.113.99"))
		a.wantRunning(sites(1, 1))
		boot(a.view().Nodes[0].Advertise.Addr())
		a.wantRunning(sites(2, 1))
	})
}

func TestARebuiltHostChangesNothingByItself(t *testing.T) {
	withPair(t, func(a, b *host) {
		a.write(edge, sites(2, 1))
		a.reload(document.FileApplied)
		for text, isPending := range map[string]bool{sites(1, 1): false, sites(3, 3): true} {
			b.crash()
			b.must(os.Remove(filepath.Join(b.dir, memoryFile)))
			b.write(edge, text)
			b.start()
			b.reload(document.FileDiffers)
			b.wantRunning(sites(2, 1))
			if got := b.follower.Status().Files[0]; got.Pending != isPending {
				b.Errorf("got %+v; only a text that the cluster never had is pending", got)
			}
		}
	})
}

func TestAnEditOfAnOutdatedCopyIsRefusedEvenWhileTheOtherHostIsDown(t *testing.T) {
	withPair(t, func(a, b *host) {
		a.write(edge, sites(2, 1))
		a.reload(document.FileApplied)
		awaitLooks()
		a.crash()
		a.cluster.Nodes["lb1"].Set(func(w *apitest.World) { w.Dead = true })
		b.write(edge, sites(1, 2))
		b.reload(document.FileRefused)
		b.wantAlarm("file_refused", "would undo what revision 2 has", "then repeat your edit")
		b.write(edge, sites(2, 2))
		b.wantAlarm("file_differs")
		b.reload(document.FileApplied)
		b.wantRunning(sites(2, 2))
	})
}

func TestADeploymentToBothHostsIsNoConflict(t *testing.T) {
	withPair(t, func(a, b *host) {
		a.write(edge, sites(2, 1))
		a.reload(document.FileApplied)
		awaitLooks()
		a.write(edge, sites(1, 2))
		b.write(edge, sites(1, 2))
		b.reload(document.FileApplied)
		a.wantAlarm()
	})
}

func TestAReloadDoesNotTakeBackARollback(t *testing.T) {
	withPair(t, func(a, b *host) {
		a.write(edge, sites(2, 1))
		a.reload(document.FileApplied)
		a.cluster.Must(a.T, state.SetConfig{Text: []byte(sites(1, 1)), Scope: a.view().Scope, BasedOn: 2, Undo: 1})
		a.reload(document.FileDiffers)
		b.write(edge, sites(2, 1))
		b.reload(document.FileRefused)
		b.wantAlarm("it still has what revision 3 has rolled back", "revert or correct")
		b.wantRunning(sites(1, 1))
	})
}

func TestABadFileIsRefusedUntilItIsCorrected(t *testing.T) {
	withPair(t, func(a, _ *host) {
		for text, want := range map[string]string{sites(2, 1) + "chekc {}\n": "9", " \n": "empty"} {
			a.write(edge, text)
			a.reload(document.FileRefused)
			a.wantAlarm("file_refused", want, "`skein reload`")
		}
		a.must(os.Remove(a.node.Configuration))
		a.wantAlarm("file_refused", edge)
		a.wantRunning(sites(1, 1))
		a.write(edge, sites(1, 1))
		a.wantAlarm()
	})
}

func TestAReloadWaitsForAnElectionButNotForEver(t *testing.T) {
	withPair(t, func(a, _ *host) {
		a.cluster.Fail(&document.Error{Code: document.CodeNoQuorum, Message: "no leader"})
		a.write(edge, sites(2, 1))
		if r := a.reload(document.FileRefused); r.Error.Code != document.CodeNoQuorum {
			a.Errorf("got %v", r.Error)
		}
		time.AfterFunc(reloadWait/2, func() { a.cluster.Fail(nil) })
		a.reload(document.FileApplied)
	})
}

func TestADirectoryIsFollowedAndARemovedSiteIsNamed(t *testing.T) {
	withHosts(t, func(a, _ *host) {
		a.node.Configuration = filepath.Dir(a.write("sites/a.hcl", sites(1, 1)))
		extra := a.write("sites/c.hcl", "site \"http://c.test\" { servers = \"192.0.2.1:80\" }\n")
		a.start()
		a.wantAlarm()
		a.write("sites/a.hcl", sites(2, 1))
		a.wantAlarm("file_differs")
		a.must(os.Remove(extra))
		if r := a.reload(document.FileApplied); !slices.Contains(r.Harm, "these sites are removed: c.test") {
			a.Errorf("got %q", r.Harm)
		}
	})
}
