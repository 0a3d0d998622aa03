// Package web is the page at the admin port: the cluster for people with a browser.
//
// It is files, which a browser takes as they are: no framework, nothing that is built, nothing from elsewhere. All that the page shows and
// does goes through the admin API. The one rule: what comes from there is text, never markup, and the browser is told to hold the page to that.
//
// It is not meant for other programs.
package web

import (
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"net/http"
	"path"
	"strings"
	"time"
)

//go:embed assets
var assets embed.FS

//go:embed assets/style.css
var styleSheet string

// StyleSheet returns the dashboard's style, for pages that are served elsewhere.
func StyleSheet() string { return styleSheet }

// policy lets the page load its own files and ask its own server. Text cannot become markup: there is no way from a string to it.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; base-uri 'none'; " +
	"frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

var types = map[string]string{
	".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml",
}

// file is an asset as it is sent.
type file struct {
	name string
	tag  string // changes with its content
	body string
}

// Handler returns the page, for GET of / and of what that names.
func Handler() http.Handler {
	files := map[string]file{}
	entries, err := assets.ReadDir("assets")
	for _, e := range entries {
		var b []byte
		if b, err = assets.ReadFile("assets/" + e.Name()); err != nil {
			break
		}
		sum := sha256.Sum256(b)
		files["/"+e.Name()] = file{e.Name(), `"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"`, string(b)}
	}
	if err != nil {
		panic(err) // what is in the binary can be read
	}
	files["/"] = files["/index.html"]
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { files[r.URL.Path].serve(w, r) })
}

func (f file) serve(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Content-Type-Options", "nosniff")
	switch {
	case f.name == "":
		http.Error(w, "there is no such page; the status of the cluster is at /", http.StatusNotFound)
		return
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		h.Set("Allow", "GET, HEAD")
		http.Error(w, "this page supports only GET and HEAD", http.StatusMethodNotAllowed)
		return
	}
	h.Set("Content-Type", types[path.Ext(f.name)])
	h.Set("Cache-Control", "no-cache") // ask whether it is still so: after an upgrade all files are of one version
	h.Set("ETag", f.tag)
	http.ServeContent(w, r, f.name, time.Time{}, strings.NewReader(f.body))
}
