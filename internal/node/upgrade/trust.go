package upgrade

import (
	"context"
	"crypto/sha256"
	"os"
	"time"

	"github.com/skeinlb/skein/internal/watch"
)

// trustEvery is how often the trust store is looked at.
const trustEvery = 10 * time.Second

// trustStore returns the file from which Go reads the host's CAs, once in the life of a process.
func trustStore() string {
	for _, path := range []string{
		os.Getenv("SSL_CERT_FILE"), "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
		"/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem",
	} {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return ""
}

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
