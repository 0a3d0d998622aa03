package filesync

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/testkit/certtest"
	"github.com/skeinlb/skein/state"
)

// fillStore takes all room that is left, with certificates that no file has supplied.
func (h *host) fillStore() {
	var cmd state.AddCertificates
	for i := len(h.view().Certificates); i < limits.Certificates; i++ {
		pairs := []state.CertificatePair{{Algorithm: "rsa", Chain: []byte("-"), Key: []byte("-")}}
		cmd.Each = append(cmd.Each, state.NewCertificate{Name: fmt.Sprint("other", i), Pairs: pairs})
	}
	_, _, err := h.cluster.Nodes[h.node.Name].Propose(h.Context(), state.Encode(cmd))
	h.must(err)
}

func (h *host) wantStored(want ...string) {
	h.Helper()
	got := slices.DeleteFunc([]string{"first", "second", "kept", "new", "typed"}, func(name string) bool {
		_, stored := h.view().Certificate(name)
		return !stored
	})
	if !slices.Equal(got, want) {
		h.Fatalf("the store has %v, want %v", got, want)
	}
}

func TestAFullStoreLosesTheOldestCertificateWhoseFileIsGone(t *testing.T) {
	for _, certificates := range []string{"*", "kept"} {
		withHosts(t, func(a, _ *host) {
			a.writeCertificates("second", "kept")
			a.node.Configuration = a.write(edge, fmt.Sprintf("site \"a.test\" {\n servers = \"192.0.2.1:80\"\n certificates = %q\n}\n", certificates))
			a.start()
			a.writeCertificates("first")
			awaitLooks()
			for _, name := range []string{"first.pem", "second.pem"} {
				a.must(os.Remove(filepath.Join(a.dir, "certs", name)))
			}
			awaitLooks()
			a.fillStore()
			awaitLooks()
			a.wantStored("first", "second", "kept")
			a.writeCertificates("new")
			a.reload(document.FileSame)
			a.wantStored("first", "kept", "new")
			if certificates != "*" {
				return // Only the host knows that these files are gone.
			}
			chain, key := certtest.Leaf{Names: []string{"b.test"}}.PEM(t)
			_, err := a.api().ImportCertificate(a.Context(), "typed", document.CertificateRequest{Files: []document.CertificateFile{{PEM: string(chain) + string(key)}}})
			a.must(err)
			a.wantStored("kept", "new", "typed")
		})
	}
}

func TestAFileThatOrdinaryClientsCannotUseReplacesNoOtherKindOfKey(t *testing.T) {
	for what, next := range map[string]certtest.Leaf{
		"ML-DSA": {Key: "ML-DSA"}, "an MTC": {MTC: []byte{1}},
		"an older ML-DSA one, on another host": {Key: "ML-DSA", From: -9 * certtest.Day},
	} {
		withHosts(t, func(a, b *host) {
			a.writeCertificate(a.ecdsaKey(), 3)
			a.start()
			h := a
			if next.From < -time.Hour {
				h = b
			}
			next.Names = []string{"a.test"}
			chain, key := next.PEM(t)
			h.node.Certificates = []config.CertificateSource{{Name: "shop", Chain: h.write("chain.pem", string(chain)), Key: h.write("key.pem", string(key))}}
			h.start()
			h.wantAlarm()
			if got, _ := a.view().Certificate("shop"); len(got.Pairs) != 2 {
				a.Errorf("%s: the cluster has %d chains, want both", what, len(got.Pairs))
			}
		})
	}
}

// The old chain is served until the new one begins, and has to go then, even after a restart.
func TestAFileOfAnotherKeyTypeIsAppliedOnceItIsValid(t *testing.T) {
	withHosts(t, func(a, _ *host) {
		first := a.writeCertificate(a.ecdsaKey(), 3)
		a.start()
		chain, key := certtest.Leaf{Key: "RSA", Names: []string{"a.test"}, From: time.Minute}.PEM(t)
		a.write("chain.pem", string(chain))
		a.write("key.pem", string(key))
		a.wantAlarm("is not valid before")
		a.start()
		a.wantAlarm("is not valid before")
		if got, _ := a.view().Certificate("shop"); len(got.Pairs) != 1 || string(got.Pairs[0].Chain) != first {
			a.Fatalf("the cluster has %d chains, want only the valid one", len(got.Pairs))
		}
		time.Sleep(time.Minute)
		a.wantChain(string(chain))
	})
}
