package importer_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer"
)

func TestACopyIsReadFromTheCopyAlone(t *testing.T) {
	root := t.TempDir()
	host := filepath.Join(root, "etc/nginx")
	site := func(name string) string {
		return "server { server_name " + name + ";\nauth_basic a; auth_basic_user_file " + host + "/users;\n" +
			"location / { proxy_pass http://127.0.0.1:9001; } }\n"
	}
	top := "http {\ninclude " + host + "/sites-enabled/*;\n}\n"
	for dir, name := range map[string]string{host: "local", filepath.Join(root, "copy"): "copied"} {
		for file, text := range map[string]string{
			"nginx.conf": top, "sites-available/shop": site(name + ".example.com"), "sites-enabled/.keep": "",
			"users": name + "-user:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=\n",
		} {
			path := filepath.Join(dir, file)
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.Symlink(host+"/sites-available/shop", dir+"/sites-enabled/shop"); err != nil {
			t.Fatal(err)
		}
	}
	glob := func(pattern string) []string { found, _ := filepath.Glob(pattern); return found }
	for dir, want := range map[string]string{host: "local", filepath.Join(root, "copy"): "copied"} {
		files := []importer.File{{Name: dir + "/nginx.conf", Data: []byte(top)}}
		res, err := importer.Import(files, importer.Options{Read: os.ReadFile, Glob: glob})
		if err != nil {
			t.Fatal(err)
		}
		if text := string(res.Text); !strings.Contains(text, want+".example.com") || !strings.Contains(text, want+"-user") {
			t.Errorf("the import of %s lacks the %s site or user:\n%s", dir, want, text)
		}
	}
}
