package filesync

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// bothLevels are that of a mixed pair, and the newest.
var bothLevels = []int{state.EntryLevel - 1, state.Level}

// withFiles starts both hosts with a text, in a cluster of that level.
func withFiles(t *testing.T, level int, text string, play func(a, b *host)) {
	withHostsAt(t, level, func(a, b *host) {
		for _, h := range []*host{a, b} {
			h.node.Configuration = h.write(edge, text)
			h.start()
		}
		play(a, b)
	})
}

func (h *host) api() *client.Client { return h.cluster.Client(h.T, h.node.Name) }

func (h *host) applyAs(file, text string) {
	h.Helper()
	req := document.ApplyRequest{File: file, Text: text, BasedOn: &h.view().Revision.Number}
	h.must(h.api().Apply(h.Context(), req, func(document.ApplyEvent) {}))
	awaitLooks()
}

func (h *host) rollBack() {
	h.Helper()
	back, _ := h.view().Back()
	h.applyAs(fmt.Sprint("revision ", back.Number), string(back.Text))
}

// deploy reloads a text. The refusal or the hint must have all these words.
func (h *host) deploy(text string, want document.FileState, words ...string) {
	h.Helper()
	h.write(edge, text)
	r := h.reload(want)
	said := r.Hint
	if r.Error != nil {
		said = r.Error.Message + ": " + r.Error.Hint
	}
	for _, w := range words {
		if !strings.Contains(said, w) {
			h.Errorf("got %q, want %q in it", said, w)
		}
	}
}

const wiki = "site \"http://wiki.test\" { servers = \"192.0.2.9:80\" }\n"

func TestAReloadRefusesARolledBackChangeUntilItIsMended(t *testing.T) {
	for _, level := range bothLevels {
		for _, mended := range []string{sites(1, 2), sites(3, 2)} {
			withFiles(t, level, sites(1, 1), func(a, b *host) {
				b.crash()
				a.deploy(sites(2, 1), document.FileApplied)
				a.rollBack()
				a.deploy(sites(2, 1), document.FileDiffers, "revision 3 is a rollback", "not what runs", "`skein apply "+a.node.Configuration)
				b.start()
				for _, h := range []*host{a, b} {
					h.deploy(sites(2, 2), document.FileRefused, "revision 3", `max_body of site "http://a.test" (`+h.node.Configuration+":3)",
						"revert or correct", "`skein apply "+h.node.Configuration)
				}
				a.wantRunning(sites(1, 1))
				a.deploy(mended, document.FileApplied)
				a.deploy(sites(2, 2), document.FileApplied)
			})
		}
	}
}

func TestAnApplyEndsARollbackOnlyForWhatItBringsBack(t *testing.T) {
	for _, level := range bothLevels {
		withFiles(t, level, sites(1, 1), func(a, _ *host) {
			a.deploy(sites(2, 2), document.FileApplied)
			a.rollBack()
			a.applyAs("hotfix.hcl", sites(2, 1))
			a.deploy(sites(2, 2)+wiki, document.FileRefused, `rolled back: max_body of site "http://b.test"`)
			a.deploy(sites(2, 1)+wiki, document.FileApplied)
		})
	}
}

func TestARefusedFileStaysRefusedAfterAnotherHostsCorrection(t *testing.T) {
	for _, level := range bothLevels {
		withFiles(t, level, sites(1, 1), func(a, b *host) {
			a.deploy(sites(2, 1), document.FileApplied)
			a.rollBack()
			for _, h := range []*host{a, b} {
				h.deploy(sites(2, 2), document.FileRefused)
			}
			a.deploy(sites(1, 2), document.FileApplied)
			awaitLooks()
			b.follower.NoteStop()
			b.start()
			a.wantRunning(sites(1, 2))
			b.deploy(sites(2, 2), document.FileRefused, "rolled-back", "copy lb1:", "`skein apply "+b.node.Configuration)
			b.deploy(sites(2, 2)+"# edited\n", document.FileRefused, "rolled-back")
			b.deploy(sites(1, 2), document.FileSame)
			b.deploy(sites(2, 2), document.FileApplied)
		})
	}
}

func TestARefusedFilePassesOnceACommandHasBroughtTheChangeBack(t *testing.T) {
	withPair(t, func(a, _ *host) {
		a.deploy(sites(2, 1), document.FileApplied)
		a.rollBack()
		a.deploy(sites(2, 2), document.FileRefused)
		a.applyAs("hotfix.hcl", sites(2, 1))
		a.reload(document.FileApplied)
	})
}

func TestAFailedCorrectionEndsNoRollback(t *testing.T) {
	for _, level := range bothLevels {
		withFiles(t, level, sites(1, 1), func(a, _ *host) {
			for _, size := range []int{2, 3} {
				a.deploy(sites(size, 1), document.FileApplied)
				a.rollBack()
			}
			a.deploy(sites(2, 2), document.FileRefused, "revision 3")
			a.deploy(sites(3, 2), document.FileRefused, "revision 5")
		})
	}
}

// The other host never had the new site, so its file is the running one.
func TestACorrectionOfARolledBackFileIsNoOutdatedCopy(t *testing.T) {
	withPair(t, func(a, _ *host) {
		a.deploy(sites(1, 1)+wiki, document.FileApplied)
		a.rollBack()
		a.deploy(sites(1, 1)+strings.Replace(wiki, ":80", ":81", 1), document.FileApplied)
	})
}

func TestARestoreLeavesTheSecretOfAFileAlone(t *testing.T) {
	withPair(t, func(a, b *host) {
		a.writeSecret("ann and bob")
		a.start()
		_, err := a.api().SetSecret(a.Context(), "typed", document.SecretRequest{Value: "old"})
		a.must(err)
		backup, err := a.api().Backup(a.Context())
		a.must(err)
		same, err := b.api().Restore(b.Context(), document.RestoreRequest{Backup: *backup, BasedOn: &b.view().Revision.Number})
		a.must(err)
		if strings.Contains(same.Notes, "secret db") {
			a.Errorf("the backup has the file's secret, but the notes are %q", same.Notes)
		}
		a.writeSecret("ann")
		a.wantSecret("ann")
		a.deploy(sites(2, 1), document.FileApplied)
		for name, prepare := range []func(){
			func() {},
			func() { a.writeSecret(""); awaitLooks() }, // The file is refused.
			func() { a.cluster.Nodes["lb1"].Set(func(w *apitest.World) { w.Dead = true }) },
		} {
			prepare()
			_, err = b.api().SetSecret(b.Context(), "typed", document.SecretRequest{Value: "new"})
			b.must(err)
			done, err := b.api().Restore(b.Context(), document.RestoreRequest{Backup: *backup, BasedOn: &b.view().Revision.Number})
			b.must(err)
			b.wantSecret("ann")
			typed, _ := b.view().Secret("typed")
			if value, _ := b.follower.opts.Keys.Open(state.SecretPurpose("typed"), typed.Value); string(value) != "old" || !strings.HasSuffix(done.Notes, ": secret db") {
				b.Errorf("step %d: the other secret is %q, with the notes %q", name, value, done.Notes)
			}
			if name == 0 {
				a.deploy(sites(2, 1), document.FileDiffers, "is a restore", "`skein apply ")
			}
		}
	})
}

// olderRevision makes a revision as version 0.11.0 does.
func (h *host) olderRevision(text, author, message string) {
	conf, _ := config.Parse(edge, []byte(text))
	h.cluster.Must(h.T, state.SetConfig{Text: conf.Text, Scope: state.ScopeOf(conf), BasedOn: h.view().Revision.Number, Author: author, Message: message})
	awaitLooks()
}

// upgradeWith restarts the host with what version 0.11.0 has remembered of its merges.
func (h *host) upgradeWith(drift string) {
	h.crash()
	m := openMemory(h.dir)
	l := m.objects[configurationObject]
	l.Drift = new(json.RawMessage(drift))
	m.objects[configurationObject] = l
	m.save()
	h.start()
}

func withServer(text string) string {
	return strings.Replace(text, `"192.0.2.1:80"`, `["192.0.2.1:80", "192.0.2.2:80"]`, 1)
}

func TestAReloadDropsNoServerThatAnOlderVersionHasAdded(t *testing.T) {
	const lost = `the removal of site "http://a.test" server "192.0.2.2:80"`
	t.Run("by the revisions", func(t *testing.T) {
		withFiles(t, state.EntryLevel-1, sites(1, 1), func(a, _ *host) {
			a.olderRevision(withServer(sites(1, 1)), "root@lb2", "server a.test/192.0.2.2:80 added: sale")
			a.deploy(sites(1, 1), document.FileDiffers)
			a.deploy(sites(1, 2), document.FileRefused, lost, "`skein show`", "`skein apply ")
			a.deploy(withServer(sites(1, 2)), document.FileApplied)
			a.deploy(sites(1, 2), document.FileApplied)
		})
	})
	t.Run("by the memory of either host", func(t *testing.T) {
		withFiles(t, state.EntryLevel-1, sites(1, 1), func(a, b *host) {
			a.olderRevision(withServer(sites(1, 1)), state.FilesAuthor+"lb1", "from edge.hcl")
			a.upgradeWith(`{"Servers":{"a.test/192.0.2.2:80":""}}`)
			for _, h := range []*host{a, b} {
				h.deploy(sites(1, 2), document.FileRefused, lost)
			}
			b.applyAs(edge, sites(1, 2))
			if openMemory(a.dir).objects[configurationObject].Drift != nil {
				a.Error("the host still remembers a merge, although its file runs")
			}
		})
	})
}

func TestAnEditOfDefaultsReturnsNoServerThatAnOlderVersionHasRemoved(t *testing.T) {
	const defaults = "defaults {\n  server { max_connections = 9 }\n}\n"
	withFiles(t, state.EntryLevel-1, withServer(sites(1, 1)), func(a, _ *host) {
		a.olderRevision(sites(1, 1), "root@lb2", "server a.test/192.0.2.2:80 removed")
		a.deploy(defaults+withServer(sites(1, 1)), document.FileRefused, `the new site "http://a.test" server "192.0.2.2:80"`)
		a.deploy(defaults+sites(1, 1), document.FileApplied)
	})
}

func TestAFileMayLackAnOlderVersionsServerThatWasRemovedSince(t *testing.T) {
	withPair(t, func(a, _ *host) {
		a.olderRevision(withServer(sites(1, 1)), "root@lb2", "server a.test/192.0.2.2:80 added")
		_, err := a.api().AddServer(a.Context(), "a.test", "new", document.NewServer{Address: "192.0.2.3:80"})
		a.must(err)
		a.deploy(sites(1, 2), document.FileRefused, `server "192.0.2.2:80"`)
		_, err = a.api().RemoveServer(a.Context(), "a.test", "192.0.2.2:80")
		a.must(err)
		a.reload(document.FileApplied)
		if a.view().Config.Backend("a.test").Server("new") == nil {
			a.Error("the added server has vanished")
		}
	})
}

// The Ansible role accepts a file that differs only then.
func TestAReloadNamesWhatAnOlderVersionHasKeptWhileTheRestOfTheFileRuns(t *testing.T) {
	withFiles(t, state.EntryLevel-1, sites(1, 1), func(a, _ *host) {
		a.olderRevision(withServer(sites(1, 1)), "root@lb2", "server a.test/192.0.2.2:80 added")
		a.upgradeWith(fmt.Sprintf(`{"Seen":{"Index":%d},"Source":%q,"Servers":{"a.test/192.0.2.2:80":""}}`, a.view().Revision.Index, textSum([]byte(sites(1, 1)))))
		if got := a.reload(document.FileDiffers).Kept; fmt.Sprint(got) != "[server a.test/192.0.2.2:80]" {
			a.Errorf("got %q, want the added server", got)
		}
		a.applyAs("other.hcl", withServer(sites(2, 1)))
		if got := a.reload(document.FileDiffers).Kept; got != nil {
			a.Errorf("got %q, although another text runs", got)
		}
	})
}

// In a mixed pair the older host reloads first, and runs the file without the rolled-back block.
func TestAReloadBringsNothingBackThatAnOlderHostHasLeftOut(t *testing.T) {
	withFiles(t, state.EntryLevel-1, sites(1, 1), func(a, b *host) {
		b.crash()
		b.cluster.Nodes["lb2"].Set(func(w *apitest.World) {
			w.Edit = func(r *document.NodeReport) {
				r.Files = []document.FileReport{{Object: configurationObject, Differs: true, Keeps: true}}
			}
		})
		a.olderRevision(sites(2, 1), state.FilesAuthor+"lb2", "")
		a.rollBack()
		a.olderRevision(sites(1, 1)+wiki, state.FilesAuthor+"lb2", "")
		a.deploy(sites(2, 1)+wiki, document.FileRefused, `max_body of site "http://a.test"`)
		a.deploy(sites(3, 1)+wiki, document.FileApplied)
	})
}

// An older host reports that it would keep the rolled-back block, although the text is a whole file.
func TestARollbackInAMixedPairIsCorrectedByAReload(t *testing.T) {
	at := func(address string) string { return strings.Replace(sites(1, 1), "192.0.2.1:80", address, 1) }
	withFiles(t, state.EntryLevel-1, sites(1, 1), func(a, b *host) {
		b.crash()
		a.deploy(at("192.0.2.8:80"), document.FileApplied)
		a.rollBack()
		b.cluster.Nodes["lb2"].Set(func(w *apitest.World) {
			w.Edit = func(r *document.NodeReport) {
				r.Files = []document.FileReport{{Object: configurationObject, Differs: true, Keeps: true}}
			}
		})
		a.deploy(at("192.0.2.8:80")+wiki, document.FileRefused, "revision 3 has rolled back")
		a.deploy(at("192.0.2.9:80")+wiki, document.FileApplied)
	})
}

// The host looks at the reverted file before the operator reloads it.
func TestTheReloadOfTheRevertedFileEndsARollback(t *testing.T) {
	withFiles(t, state.Level, sites(1, 1), func(a, b *host) {
		a.deploy(sites(2, 1), document.FileApplied)
		a.rollBack()
		b.reload(document.FileSame) // It has never had the change, so it says nothing about it.
		b.deploy(sites(2, 2), document.FileRefused, "rolled back")
		a.write(edge, sites(1, 1))
		a.wantAlarm()
		trial := Request{FilesRequest: document.FilesRequest{WatchSeconds: 60, MustJudge: true}}
		_, err := a.follower.Reload(a.Context(), trial)
		if v := a.view(); err != nil || v.Revision.Number != 4 || v.Unconfirmed != nil {
			t.Errorf("got revision %d with the trial %+v, and %v; want 4 without one", v.Revision.Number, v.Unconfirmed, err)
		}
		a.reload(document.FileSame)
		a.deploy(sites(2, 1), document.FileApplied)
	})
}

func TestAnEditOfAHostsFileUndoesNoApply(t *testing.T) {
	admin := func(allowed, timeout string) string {
		return fmt.Sprintf("site \"http://admin.test\" {\n servers = \"192.0.2.1:80\"\n allow = [%s]\n timeouts { response = %q }\n}\n", allowed, timeout)
	}
	const one, two, three = `"203.0.113.1"`, `"203.0.113.2"`, `"203.0.113.3"`
	withFiles(t, state.Level, admin(one+","+two, "1m"), func(a, _ *host) {
		a.applyAs("pipeline.hcl", admin(one, "1m"))
		a.deploy(admin(one+","+two, "2m"), document.FileRefused, "outdated copy", "save `skein show`", "repeat your edit")
		a.deploy(admin(one+","+two+","+three, "1m"), document.FileRefused, "outdated copy")
		a.deploy(admin(one, "2m"), document.FileApplied)
		a.deploy(admin(one+","+two, "2m"), document.FileApplied)
	})
}

func TestAFileCanBeCorrectedAfterARollbackAndAnApply(t *testing.T) {
	text := func(port, size int) string {
		return sites(size, 1) + fmt.Sprintf("site \"http://shop.test\" { servers = \"192.0.2.1:%d\" }\n", port)
	}
	for _, savesFirst := range []bool{false, true} {
		withFiles(t, state.Level, text(1, 1), func(a, b *host) {
			b.crash()
			a.deploy(text(2, 1), document.FileApplied)
			a.rollBack()
			if !savesFirst {
				a.applyAs("fix.hcl", text(1, 5))
				a.deploy(text(3, 1), document.FileRefused, "outdated copy")
				a.deploy(text(3, 5), document.FileApplied)
				return
			}
			a.applyAs("fix.hcl", text(4, 1))
			a.write(edge, text(4, 1))
			awaitLooks()
			a.deploy(text(3, 1), document.FileApplied)
		})
	}
}
