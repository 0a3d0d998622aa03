package upgrade

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/internal/watch"
)

func TestOnlyOtherCertificatesChangeTheTrustStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "ca.crt")
		var changed watch.Value[string]
		for i, c := range []struct{ text, want string }{{"a", ""}, {"a", ""}, {"ab", path}, {"a", ""}} {
			if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := os.Chtimes(path, time.Now(), time.Now()); err != nil {
				t.Fatal(err)
			}
			if i == 0 {
				go watchTrustStore(t.Context(), path, &changed)
			}
			time.Sleep(2 * trustEvery)
			synctest.Wait()
			if got := changed.Get(); got != c.want {
				t.Errorf("step %d: got %q, want %q", i, got, c.want)
			}
		}
	})
}
