package filesync

import (
	"os"
	"testing"

	"github.com/skeinlb/skein/api/document"
)

const aHash = ":{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="

func TestAnEmptiedFileRemovesOnlyASoleUser(t *testing.T) {
	withHosts(t, func(a, _ *host) {
		const both = "ann" + aHash + "\nbob" + aHash
		a.writeSecret(both)
		a.start()
		a.wantSecret(both)
		a.writeSecret("")
		a.wantAlarm("access_not_removed", "can still log in", "ann:!")
		a.reload(document.FileRefused)
		a.wantSecret(both)

		a.writeSecret("ann" + aHash)
		a.wantAlarm()
		a.writeSecret("")
		a.reload(document.FileApplied)
		a.wantSecret(emptiedFile)
		a.crash()
		a.start()
		a.reload(document.FileSame)
		a.wantAlarm()
	})
}

func TestAnEmptyFileOfAHostThatHadNoneRemovesNobody(t *testing.T) {
	withHosts(t, func(a, b *host) {
		for _, h := range []*host{a, b} {
			h.writeSecret("ann" + aHash)
			h.start()
			h.wantSecret("ann" + aHash)
		}
		b.must(os.Remove(b.node.Secrets[0].File))
		b.wantAlarm()
		b.writeSecret("")
		b.wantAlarm("file_refused", "it is empty")
		b.wantSecret("ann" + aHash)
	})
}

// The host has read the file, but it knows no users of a version that the cluster does not have.
func TestAFileThatIsRefusedLeavesTheUsersOnRecord(t *testing.T) {
	was := usersOf([]byte("ann" + aHash))
	for name, c := range map[string]struct {
		rewritten bool
		refusal   *document.Error
	}{"being rewritten": {rewritten: true}, "refused": {refusal: &document.Error{}}} {
		a := &attempt{file: &file{source: secret{}}}
		a.text, a.sum, a.rewritten, a.result.Error = []byte("bob"+aHash), "sum", c.rewritten, c.refusal
		a.loaded = loaded{Sum: "sum", Users: was}
		if a.noteUsers(); a.loaded.Users != was {
			t.Errorf("%s: the users are %q", name, a.loaded.Users)
		}
	}
}

func TestAValueWithoutAHashIsAPasswordFileOnlyForAUserlist(t *testing.T) {
	const key = "q7Rw-x2Lm9:!"
	withHosts(t, func(a, _ *host) {
		a.writeSecret(key)
		a.start()
		a.wantSecret(key)
		a.applyAs(edge, staffSite) // A new cluster gets its secrets first.
	})
	withPasswordFiles(t, func(a, b *host) {
		b.crash()
		a.writeSecret("ann:!\nbob:*")
		a.wantSecret("# locked\n# locked")
		a.wantAlarm()
		_, err := a.api().SetSecret(a.Context(), "db", document.SecretRequest{Value: "ann:!"})
		a.must(err)
		a.wantSecret("# locked")
	})
}
