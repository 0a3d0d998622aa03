package hostcheck

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

// The root is itself a link, as after a deployment. The line that the warning gives ends it.
func TestLinksThatLeaveARootAreNamed(t *testing.T) {
	dir := t.TempDir()
	err := errors.Join(os.Chmod(dir+"/..", 0o755), os.MkdirAll(dir+"/public/css", 0o755), os.MkdirAll(dir+"/public-uploads/small", 0o755),
		os.Mkdir(dir+"/shared", 0o755), os.WriteFile(dir+"/shared/robots.txt", nil, 0o644), os.Symlink("public", dir+"/current"))
	for name, target := range map[string]string{
		"storage": "../public-uploads", "thumbs": "../public-uploads/small", "robots.txt": dir + "/shared/robots.txt",
		"styles": dir + "/public/css", "broken": "../missing", ".private": "../shared", ".well-known": "../shared",
	} {
		err = errors.Join(err, os.Symlink(target, dir+"/public/"+name))
	}
	if err != nil {
		t.Fatal(err)
	}
	line := fmt.Sprintf("links = [%q, %q]", dir+"/shared", dir+"/public-uploads")
	for words, want := range map[string]string{
		"":                             ": .well-known, robots.txt, storage, thumbs",
		"dot_files = true":             ": .private, .well-known, robots.txt, storage, thumbs",
		`links = "` + dir + `/shared"`: ": storage, thumbs",
		line:                           "",
	} {
		conf := site
		for _, host := range []string{"b.test", "c.test"} {
			conf += fmt.Sprintf("site \"http://%s\" {\nfiles {\nroot = %q\n%s\n}\n}\n", host, dir+"/current", words)
		}
		c, own := fakeHost{conf: conf}.check(t)
		for _, r := range []*Report{own, c.File(t.Context(), "edge.hcl", []byte(conf), false)} {
			wantFinding(t, r.Found, want)
			if len(r.Found) > 0 && (r.Found.HasErrors() || !strings.Contains(r.Found[0].Hint, line)) {
				t.Errorf("got %+v, want a warning with %s", r.Found, line)
			}
		}
	}
}
