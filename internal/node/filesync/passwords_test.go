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
