package load

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path"
	"strconv"
	"sync"
)

// These begin the targets of a site that ServeMessages has. Its responses have a length.
const (
	AssetPath    = "/assets/"   // The name of an Asset follows.
	DynamicPath  = "/dynamic/"  // It is a page that differs in each response.
	ScriptPath   = "/script/"   // It is the same script at every path below.
	ChangingPath = "/changing/" // It is a script whose last bytes differ in each response.
)

// siteBody is the length of the bodies that are not assets.
const siteBody = 60_000

// Asset is a file of the site.
type Asset struct {
	Name string
	Body []byte
}

// IsText reports whether a is a script or a style sheet, which the proxies must compress.
func (a Asset) IsText() bool { return path.Ext(a.Name) != ".png" }

// Gzipped returns the body as a site's build would compress it.
func (a Asset) Gzipped() ([]byte, error) {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.BestCompression) // The level is valid.
	_, err := w.Write(a.Body)
	err = errors.Join(err, w.Close())
	return b.Bytes(), err
}

// Assets returns six scripts and style sheets from Debian's packages, and twelve pictures. Made-up
// text would not show what a level of compression costs and saves.
var Assets = sync.OnceValues(func() (all []Asset, err error) {
	for _, name := range []string{
		"bootstrap4/css/bootstrap.min.css", "bootstrap4/css/bootstrap-grid.min.css",
		"bootstrap4/js/bootstrap.bundle.min.js", "jquery/jquery.min.js",
		"underscore/underscore.min.js", "d3/d3.min.js",
	} {
		body, err := os.ReadFile("/usr/share/javascript/" + name)
		if err != nil {
			return nil, fmt.Errorf("%w; `make bench BENCH=-real` installs it", err)
		}
		all = append(all, Asset{path.Base(name), body})
	}
	noise := rand.NewChaCha8([32]byte{})
	for _, kb := range []int{1, 2, 3, 5, 8, 10, 15, 20, 30, 40, 60, 120} {
		body := make([]byte, 1000*kb)
		_, _ = noise.Read(body) // It never fails.
		all = append(all, Asset{fmt.Sprint(kb, ".png"), body})
	}
	return all, nil
})

// serialField has the number that makes a response differ from others.
const serialField = "X-Serial"

// siteContent returns what the site has at a target, or nil. isText is as Asset.IsText.
func siteContent(target string, serial int) (body []byte, isText bool) {
	directory, name := path.Split(target)
	switch text := longestPage(); directory {
	case DynamicPath:
		return text[serial%(len(text)-siteBody):][:siteBody], true
	case ScriptPath:
		return text[:siteBody], true
	case ChangingPath:
		return fmt.Appendf(bytes.Clone(text[:siteBody-10]), "%010d", serial), true
	case AssetPath:
		assets, _ := Assets() // The benchmark has reported the error before it asks.
		for _, a := range assets {
			if a.Name == name {
				return a.Body, a.IsText()
			}
		}
	}
	return nil, false
}

func serveSite(w http.ResponseWriter, q *http.Request) {
	serial := rand.N(1_000_000_000)
	body, _ := siteContent(q.URL.Path, serial)
	if body == nil {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	h := w.Header()
	h.Set("Content-Type", "text/html")
	if kind := assetTypes[path.Ext(q.URL.Path)]; kind != "" {
		h.Set("Content-Type", kind)
		h.Set("Cache-Control", "public, max-age=3600")
		h.Set("Last-Modified", "Mon, 05 Jan 2026 10:00:00 GMT")
	}
	h.Set("Content-Length", strconv.Itoa(len(body)))
	h.Set(serialField, strconv.Itoa(serial))
	_, _ = w.Write(body) // The client reports a body that is cut off.
}

var assetTypes = map[string]string{".js": "text/javascript", ".css": "text/css", ".png": "image/png"}
