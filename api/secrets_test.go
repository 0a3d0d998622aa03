package api_test

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/kit"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// Each § becomes a secret of its own. The keys of maps are also tried as words that are too short
// to be recognized in another text.
const plantedConfiguration = `
# §
vip "public" { address = "192.0.2.10/24" }
map "sites" {
  key     = header["X-Api-Key"]
  entries = { "§" = "shop", "qzxa" = "shop" }
}
map "texts" {
  key    = cookie["key"]
  values = { "§" = "gold" }
}
list "by-path" { url = "https://lists.example.com/§/ranges.txt" }
list "by-query" { url = "https://lists.example.com/ranges.txt?license=§" }
userlist "staff" { users = { ann = "$2y$10$........................................§" } }
jwt "api" {
  jwks_url = "https://login.example.com/keys?tenant=§"
  issuer   = "https://login.example.com"
  audience = "shop"
  algorithms = ["RS256"]
}
forward_auth "login" { url = "http://192.0.2.9:4180/verify?client=§" }
traces {
  url     = "https://traces.example.com/§/v1/traces"
  headers = { X-Team = "§" }
}
frontend "shop" {
  vip  = "public"
  http = 80
  request_headers {
    set = { Authorization = "Bearer §", X-Forwarded-Access-Token = "§", X-Tier = "${map("texts")}" }
    add = { Forwarded = "secret=§", X-Stored = secret("stored") }
  }
  route "header" {
    header  = { X-Token = "§" }
    backend = "spare"
  }
  route "query" {
    query   = { k = "§" }
    backend = "spare"
  }
  route "condition" {
    when    = cookie["admin"] == "§" || header["X-Forwarded-Secret"] == "§"
    backend = "spare"
  }
  route "keys" { backend = map("sites") }
}
backend "shop" {
  check "http" {
    path    = "/health?t=§"
    headers = { X-Check = "§" }
  }
  server "s1" { address = "198.51.100.21:8080" }
}
backend "spare" {
  servers "found" { url = "https://cmdb.example.com/shop.json?access=§" }
}
backend "extra" {
  check "redis" { password = "§" }
  server "s1" { address = "198.51.100.22:6379" }
}
`

var plantedSecret = regexp.MustCompile(`(?i)planted\d+|qzx[a-z]`)

type wholeStatus struct{}

func (wholeStatus) Record(*document.Status) {}
func (wholeStatus) View(st *document.Status, _ *state.View, _ state.UserRole, _ url.Values) any {
	return st
}

// withPlantedSecrets returns a cluster with secrets in its configuration, in a previous one, in its
// store and in runtime changes. Its nodes repeat them in their reports and logs, as errors would.
func withPlantedSecrets(t *testing.T) (c *apitest.Cluster, text string) {
	c, n := kit.WithUsers(t, "lb1", "lb2"), 0
	var all []string
	next := func(string) string {
		n++
		return fmt.Sprintf("Planted%06d", n)
	}
	admin := c.Client(t, "lb1")
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	all = append(all, next(""))
	must(admin.SetSecret(t.Context(), "stored", document.SecretRequest{Value: all[0]}))
	for range 2 {
		text = regexp.MustCompile("§").ReplaceAllStringFunc(plantedConfiguration, next)
		c.Must(t, kit.SetConfig(t, c, text))
		for line := range strings.Lines(text) {
			if !strings.HasPrefix(line, "#") && !strings.HasPrefix(line, "userlist") && !strings.Contains(line, "Forwarded =") {
				all = append(all, regexp.MustCompile(`https?://[^"]+|Planted\d+`).FindAllString(line, -1)...)
			}
		}
	}
	for _, key := range []string{next(""), "qzxb", "qzxc"} {
		must(admin.SetMap(t.Context(), "sites", document.MapRequest{Set: map[string]string{key: "extra"}}))
	}
	must(admin.SetMap(t.Context(), "sites", document.MapRequest{Clear: []string{"qzxc"}}))
	must(admin.SetMap(t.Context(), "sites", document.MapRequest{Remove: []string{"qzxa"}}))
	repeated := "the response was \"" + strings.Join(all, "\"\n") + fmt.Sprintf(" Planted%06d", n)
	for _, node := range c.Nodes {
		node.Set(func(w *apitest.World) {
			w.Debug = []document.DebugFile{{Name: "log.txt", Text: []byte(repeated)}}
			w.Edit = func(r *document.NodeReport) {
				for i := range r.Servers {
					r.Servers[i].Up, r.Servers[i].Why = false, repeated
				}
			}
		})
	}
	return c, text
}

func TestAViewerReadsNoSecretAtAnyRoute(t *testing.T) {
	c, text := withPlantedSecrets(t)
	options := c.Nodes["lb1"].Options()
	options.Dashboard = wholeStatus{}
	server := api.New(options)
	reader := func(role string) func(method, path string, body any) string {
		b := &kit.Browser{T: t, At: server.PeopleHandler(), From: "192.0.2.7"}
		b.Login(role, kit.Password)
		return func(method, path string, body any) string {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			sent, _ := json.Marshal(body)
			r := httptest.NewRequestWithContext(ctx, method, "https://lb1:7943"+path, strings.NewReader(string(sent)))
			r.AddCookie(b.Cookie)
			r.Header.Set("Accept-Encoding", "gzip")
			w := httptest.NewRecorder()
			b.At.ServeHTTP(w, r)
			got := w.Body.Bytes()
			if zipped, err := gzip.NewReader(strings.NewReader(string(got))); err == nil {
				got, _ = io.ReadAll(zipped)
			}
			if !json.Valid(got) {
				t.Errorf("%s %s: no JSON in %s", method, path, got)
			}
			return string(got)
		}
	}
	viewer, operator := reader("viewer"), reader("operator")
	var description struct{ Paths map[string]map[string]any }
	if err := json.Unmarshal([]byte(viewer(http.MethodGet, "/v1/openapi.json", nil)), &description); err != nil || len(description.Paths) < 50 {
		t.Fatalf("%d routes, %v", len(description.Paths), err)
	}
	description.Paths["/page/view"] = map[string]any{"get": nil}
	values := strings.NewReplacer("{vip}", "public", "{revision}", "1", "{map}", "sites", "{node}", "lb1", "{incident}", "last")
	for path, methods := range description.Paths {
		for method := range methods {
			if path == "/v1/session" && method != "get" {
				continue // It would end the session.
			}
			if got := plantedSecret.FindString(viewer(strings.ToUpper(method), values.Replace(path), struct{}{})); got != "" {
				t.Errorf("%s %s shows %s", method, path, got)
			}
		}
	}

	// The viewer's own texts have no secret.
	own, _, err := config.Withhold([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	const withMap = "map \"sites\" { key = header[\"X-Api-Key\"] }\n"
	for name, planned := range map[string]string{"without the map": kit.Shop, "without its backend": withMap + kit.Shop, "a bundle's text": string(own)} {
		request := document.PlanRequest{File: "edge.hcl", Text: planned}
		if got := viewer(http.MethodPost, "/v1/plan", request); plantedSecret.MatchString(got) {
			t.Errorf("a plan %s shows a secret: %s", name, got)
		}
		if got := operator(http.MethodPost, "/v1/plan", request); planned != string(own) && !plantedSecret.MatchString(got) {
			t.Errorf("an operator's plan %s names no key: %s", name, got)
		}
	}
	for _, path := range []string{"/v1/maps/sites", "/v1/history", "/v1/status", "/page/view"} {
		if !plantedSecret.MatchString(operator(http.MethodGet, path, nil)) {
			t.Errorf("%s has nothing to withhold, or withholds it from an operator", path)
		}
	}
}

func TestASupportBundleHasNoSecret(t *testing.T) {
	c, _ := withPlantedSecrets(t)
	d, err := c.Client(t, "lb1").Debug(t.Context(), "lb2")
	if err != nil || len(d.Files) < 6 {
		t.Fatalf("got %+v, %v", d, err)
	}
	for _, f := range d.Files {
		if got := plantedSecret.FindAllString(string(f.Text)+f.Error, 5); got != nil || len(f.Text) == 0 {
			t.Errorf("%s has %d bytes, with %q", f.Name, len(f.Text), got)
		}
	}
	if text := string(d.Files[0].Text); !strings.Contains(text, "https://lists.example.com/") || !strings.Contains(text, "/health?t=") {
		t.Errorf("the configuration lacks what is no secret:\n%s", text)
	}
}
