package upgrade

import (
	"context"
	"crypto/sha256"
	"os"
	"time"

	"github.com/skeinlb/skein/internal/watch"
)

// TrustedCAs is the one reason for a new process that is no edit by the operator.
const TrustedCAs = "the host's trusted CAs"

// trustEvery is how often the trust store is looked at.
const trustEvery = 10 * time.Second

// watchTrustStore sets changed to the path while the file has other certificates than at the start.
func watchTrustStore(ctx context.Context, path string, changed *watch.Value[string]) {
	var first [sha256.Size]byte
	var written time.Time
	for {
		if info, err := os.Stat(path); err == nil && !info.ModTime().Equal(written) {
			switch sum := trustSum(path); {
			case written.IsZero():
				first = sum
			case sum == first:
				changed.Set("")
			default:
				changed.Set(path)
			}
			written = info.ModTime()
		}
		if !watch.Next(ctx, watch.Again(trustEvery)) {
			return
		}
	}
}

func trustSum(path string) [sha256.Size]byte {
	text, _ := os.ReadFile(path) // A file that cannot be read has no certificates.
	return sha256.Sum256(text)
}
