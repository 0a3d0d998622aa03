package syntax

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/internal/base/typo"
)

// foreign are words that people bring along from other load balancers, with ours.
var foreign = map[string]string{
	"algorithm":       "balance",
	"auth_basic":      "auth",
	"auth_request":    "forward_auth",
	"forwardauth":     "forward_auth",
	"basic_auth":      "auth",
	"cert":            "certificates",
	"default_backend": "backend",
	"domain":          "host",
	"headers":         "header",
	"error_page":      "page",
	"errorfile":       "page",
	"hostname":        "host",
	"inter":           "interval",
	"ip":              "address",
	"listen":          "frontend",
	"location":        "route",
	"max_conns":       "max_connections",
	"maxconn":         "max_connections",
	"methods":         "method",
	"proxy_pass":      "backend",
	"return":          "respond",
	"upstream":        "backend",
	"uri":             "path",
	"url":             "path",
	"slowstart":       "slow_start",
	"use_backend":     "backend",
	"virtual_ip":      "vip",
	"rr":              "round_robin",
	"wrr":             "round_robin",
	"lc":              "least_conn",
	"wlc":             "least_conn",
	"sh":              "source_hash",
	"source":          "source_hash",
	"virtual_server":  "frontend",
}

// Closest returns the one of words that was probably meant by word, or "".
func Closest(word string, words []string) string {
	if w := foreign[word]; w != "" && slices.Contains(words, w) {
		return w
	}
	limit := max(1, min(3, len(word)/3))
	best, distance := "", limit+1
	for _, w := range words {
		d := typo.Distance(strings.ToLower(word), strings.ToLower(w), distance)
		if d < distance {
			best, distance = w, d
		}
	}
	return best
}

// DidYouMean is the hint for a word that is none of words: the closest of them, or all of them when there are few.
func DidYouMean(word string, words []string, all string) string {
	if hint := habitOf(word, words); hint != "" {
		return hint
	}
	if w := Closest(word, words); w != "" {
		return fmt.Sprintf("did you mean %q?", w)
	}
	if len(words) == 0 {
		return all + " nothing"
	}
	if len(words) > 16 {
		return ""
	}
	return all + " " + strings.Join(words, ", ")
}

var (
	ListenerWords = []string{"vip", "bind", "http", "https", "tcp", "tls", "udp"}
	TLSWords      = []string{"http3", "tls_options", "certificates", "client_certificates"}
	RedirectWords = []string{"redirect", "redirect_port", "redirect_status"}
)

const stickyExample = `sticky "table" { key = client }, or for HTTP sticky "cookie" {}`

// BlockExamples are valid forms of the blocks that need a name or a setting. A hint with only the
// braces would lead to the next error.
var BlockExamples = map[string]string{
	"server":           `server "s1" { address = "198.51.100.21:8080" }`,
	"servers":          `servers = ["198.51.100.21:8080"]`,
	"sticky":           stickyExample,
	"agent":            `agent { port = 5555 }`,
	"files":            `files { root = "/srv/www" }`,
	"fastcgi":          `fastcgi { root = "/srv/www" }`,
	"respond":          `respond { status = 200 }`,
	"rewrite":          `rewrite { strip = "/api" }`,
	"retries":          `retries { attempts = 2 }`,
	"bandwidth":        `bandwidth { response = "1MiB/s" }`,
	"request_headers":  `request_headers { set = { X-Name = "value" } }`,
	"response_headers": `response_headers { set = { X-Name = "value" } }`,
	"server_cookies":   `server_cookies { secure = true }`,
	"rule":             `rule "/admin/*" { allow = "198.51.100.0/24" }`,
}

// blockHint returns what to write for an attribute that has to be a block. It keeps what the value
// shows of the intention.
func (b *Body) blockHint(a *hclsyntax.Attribute) string {
	written := string(a.Expr.Range().SliceBytes(b.Src))
	value := strings.Trim(written, `"`)
	_, hasBraces := a.Expr.(*hclsyntax.ObjectConsExpr)
	ofServers := b.Kind == "backend" || b.Kind == "defaults"
	switch {
	case a.Name == "server" && b.Kind == "backend" && !hasBraces && strings.Contains(value, ":"):
		return "write servers = " + written
	case a.Name == "tls" && value == "passthrough":
		return "write passthrough = true in a site"
	case a.Name == "check" && ofServers && strings.HasPrefix(value, "/"):
		return fmt.Sprintf(`write check "http" { path = %s }`, written)
	case a.Name == "check" && ofServers && (value == "http" || strings.Contains(value, "path")):
		return `write check "http" { path = "/healthz" }`
	case a.Name == "check" && ofServers:
		return `write check "tcp" {}, or another kind of check`
	case a.Name == "sticky" && strings.Contains(value, "cookie"):
		return `write sticky "cookie" {}`
	case BlockExamples[a.Name] != "" && b.Kind != "defaults":
		return "write " + BlockExamples[a.Name]
	}
	return fmt.Sprintf("write it without the equals sign: %s { ... }", a.Name)
}

// CannotUse notes why a hint must not offer a word in b.
func (b *Body) CannotUse(word, why string) {
	if b.unusable == nil {
		b.unusable = map[string]string{}
	}
	b.unusable[word] = why
}

// offeredSetting matches the entries of habits that consist of a setting for the same block.
var offeredSetting = regexp.MustCompile(`^write ([a-z_0-9]+) [={"]`)

// fitted adapts an entry of habits to b, if b would refuse the setting that it offers.
func (b *Body) fitted(entry string, known []string) string {
	m := offeredSetting.FindStringSubmatch(entry)
	switch {
	case m == nil:
	case b.unusable[m[1]] != "":
		return b.unusable[m[1]]
	case b.tlsPort != "" && slices.Contains(TLSWords, m[1]):
		return "with " + b.tlsPort + ", " + entry
	case !strings.HasSuffix(entry, "}"): // It names the place itself.
	case m[1] == "vip" && b.Kind != "file":
		return "outside of other blocks, " + entry
	case !slices.Contains(known, m[1]) && slices.Contains(b.FrontendWords, m[1]):
		return "in a site or a frontend, " + entry
	}
	return entry
}
