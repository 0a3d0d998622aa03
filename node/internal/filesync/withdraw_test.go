package filesync

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/skeinlb/skein/api/document"
)

func TestACertificateWhoseFileHasLeftIsNotChosen(t *testing.T) {
	withHosts(t, func(a, b *host) {
		files := map[string][]byte{}
		for _, name := range []string{"blog.pem", "shop.pem"} {
			a.writeCertificate(a.ecdsaKey(), 3)
			for _, path := range []string{a.node.Certificates[0].Chain, a.node.Certificates[0].Key} {
				text, err := os.ReadFile(path)
				a.must(err)
				files[name] = append(files[name], text...)
			}
		}
		for _, h := range []*host{a, b} {
			h.node.Certificates, h.node.CertificateDirectories = nil, []string{filepath.Join(h.dir, "certs")}
			for name, text := range files {
				h.write("certs/"+name, string(text))
			}
			h.node.Configuration = h.write(edge, "site \"shop.test\" {\n servers = \"192.0.2.1:80\"\n certificates = \"*\"\n}\n")
			h.start()
		}
		want := func(when string, names ...string) {
			a.Helper()
			awaitLooks()
			var got []string
			for _, use := range b.view().Certified().CertificateUses() {
				got = append(got, use.Certificate)
			}
			if !slices.Equal(got, names) {
				a.Fatalf("%s: got %v, want %v", when, got, names)
			}
		}
		remove := func(h *host, name string) { h.must(os.Remove(filepath.Join(h.dir, "certs", name))) }
		want("at first", "blog", "shop")

		remove(a, "blog.pem")
		want("while the other host has the file", "blog", "shop")
		remove(b, "blog.pem")
		want("after both hosts have lost it", "shop")
		changes := len(a.view().History)
		a.start()
		want("after a restart", "shop")
		if got := a.view().History[changes:]; len(got) > 0 {
			a.Errorf("the history has got %v", got)
		}

		_, err := a.api().ImportCertificate(a.Context(), "blog", document.CertificateRequest{Files: []document.CertificateFile{{PEM: string(files["blog.pem"])}}})
		a.must(err)
		want("after an import", "blog", "shop")
		b.write("certs/blog.pem", string(files["blog.pem"]))
		awaitLooks()
		remove(b, "blog.pem")
		want("after another deletion", "shop")
		b.write("certs/blog.pem", string(files["blog.pem"]))
		want("when one host has it again", "blog", "shop")
		remove(a, "shop.pem")
		remove(b, "shop.pem")
		remove(b, "blog.pem")
		want("with an empty directory", "blog", "shop")
	})
}
