package filesync

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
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
			t.Helper()
			awaitLooks()
			var got []string
			for _, use := range b.view().Certified().CertificateUses() {
				got = append(got, use.Certificate)
			}
			if !slices.Equal(got, names) {
				t.Fatalf("%s: got %v, want %v", when, got, names)
			}
		}
		remove := func(h *host, name string) { h.must(os.Remove(filepath.Join(h.dir, "certs", name))) }
		want("at first", "blog", "shop")

		remove(a, "blog.pem")
		want("after one host has lost the file", "shop")
		changes := len(a.view().History)
		a.start()
		remove(b, "blog.pem")
		want("after a restart, and the other host", "shop")
		if got := a.view().History[changes:]; len(got) > 0 {
			t.Errorf("the history has got %v", got)
		}

		b.write("certs/blog.pem", string(files["blog.pem"]))
		want("when one host has it again", "blog", "shop")
		remove(a, "shop.pem")
		want("with an empty directory", "blog", "shop")
	})
}
