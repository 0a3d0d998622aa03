package replay_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/skeinlb/skein/admin/replay"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/plan"
)

// valuePlace is a place that takes a condition or a text, which stands in the place of "@".
type valuePlace struct {
	block, phase, text string
	guards             bool // Only clients for which the condition holds reach the servers.
}

func inFrontend(lines string) string { return `frontend "f" {;bind = "192.0.2.10";` + lines + ";}" }
func inSite(lines string) string {
	return inFrontend(withTLS+`https = 443`) + `;site "a.org" {;frontend = "f";certificates = "main";backend = "app";` + lines + ";}"
}

const (
	tcpRoute     = "route with sni or alpn"
	gatedRoute   = `route "r" {;backend = "app";when = @;`
	gatedHeaders = `response_headers {;remove = "A";when = @;}`
	withTLS      = `certificates = "main";client_certificates {;required = false;ca = CLIENT_CA;};`
)

var conditionPlaces = []valuePlace{
	{"route", "request", inFrontend(withTLS + `https = 443;` + gatedRoute + `}`), true},
	{"route", "request", inSite(`route "r" {;when = !(@);respond { status = 403 };}`), true},
	{"rule", "request", inSite(`rule "r" {;when = !(@);deny = ["0.0.0.0/0", "::/0"];}`), true},
	{tcpRoute, "connection", inFrontend(withTLS + `tls = 5432;` + gatedRoute + `}`), true},
	{tcpRoute, "", inFrontend(`tcp = 5432;` + gatedRoute + `}`), true},
	{tcpRoute, "", inFrontend(`tcp = [1, 2];route "r" {;backend = "app";when = port == 2 && @;}`), true},
	{tcpRoute, "", inFrontend(`tcp = 443;` + gatedRoute + `sni = "a.org";}`), true},
	{tcpRoute, "", inFrontend(`tcp = 443;` + gatedRoute + `alpn = "postgresql";}`), true},
	{tcpRoute, "", inFrontend(`tcp = 443;` + gatedRoute + `protocol = "ssh";}`), true},
	{tcpRoute, "", inFrontend(`tcp = 443;` + gatedRoute + `prefix = "HELO";}`), true},
	{tcpRoute, "", inFrontend(withTLS + `https = 443;` + gatedRoute + `sni = "a.org";};route "h" {;host = "b.org";redirect = "/";}`), true},
	{"response_headers", "response", inFrontend(withTLS + `https = 443;backend = "app";` + gatedHeaders), false},
	{"response_headers", "response", inSite(`response_headers { remove = "B" };` + gatedHeaders), false},
	{"response_headers", "response", inSite(`route "/a" {;` + gatedHeaders + `;}`), false},
	{"response_headers", "response", inSite(`rule "/a" {;allow = "192.0.2.1";` + gatedHeaders + `;}`), false},
	{"limit", "end", `limit "l" {;rate = "1/s";when = @;};` + inSite(`limit = "l"`), false},
	{"log", "end", `log {;to = "stdout";when = @;};` + inSite(""), false},
	{"log", "end", inSite(`log "own" {;to = "stdout";when = @;}`), false},
}

var textPlaces = []valuePlace{
	{"request_headers", "request", inSite(`request_headers { set = { A = "@" } }`), false},
	{"rewrite", "request", inSite(`route "/a" {;rewrite { path = "/b/@" };}`), false},
	{"redirect", "request", inSite(`route "/a" { redirect = "/b/@" }`), false},
	{"respond", "request", inSite(`route "/a" {;respond {;status = 200;body = "@";};}`), false},
	{"page", "request", inSite(`page {;status = 503;body = "@";}`), false},
	{"map", "request", `map "m" {;key = "a@";values = { a = "@" };};log {;to = "stdout";format = "${map("m")}";};` + inSite(""), false},
	{"response_headers", "response", inSite(`response_headers { set = { A = "@" } }`), false},
	{"log", "end", `log {;to = "stdout";format = "@";};` + inSite(""), false},
	{"log", "end", `log {;to = "stdout";fields = { a = "@" };};` + inSite(""), false},
}

var clientCA = sync.OnceValue(func() string {
	example, _ := os.ReadFile("../../config/internal/parse/testdata/good/client_certificates.hcl") // Without it, no text parses.
	return strings.ReplaceAll(string(regexp.MustCompile(`(?s)-----BEGIN.*?END CERTIFICATE-----`).Find(example)), "  ", "")
})

// with returns the configuration in which the list office has the given networks.
func (p valuePlace) with(value string, office ...string) (*config.Config, error) {
	text := strings.ReplaceAll(p.text, "@", value) + `;backend "app" { servers = "198.51.100.21:80" };geoip { file = "/none.mmdb" };`
	text = strings.ReplaceAll(text, "CLIENT_CA", strconv.Quote(clientCA()))
	if office != nil {
		text += `list "office" { cidrs = ["` + strings.Join(office, `", "`) + `"] }`
	}
	c, problems := config.Parse("edge.hcl", []byte(strings.ReplaceAll(text, ";", "\n")))
	if c == nil {
		return nil, fmt.Errorf("%v", problems)
	}
	return c, nil
}

func (p valuePlace) must(t *testing.T, value string, office ...string) *config.Config {
	c, err := p.with(value, office...)
	if err != nil {
		t.Fatalf("%s in %s: %v", value, p.text, err)
	}
	return c
}

func linesOf(t *testing.T, path, pattern string) [][]string {
	text, err := os.ReadFile(path)
	found := regexp.MustCompile("(?m)^"+pattern).FindAllStringSubmatch(string(text), -1)
	if found == nil {
		t.Fatalf("%s has no line like %s: %v", path, pattern, err)
	}
	return found
}

func TestEveryBlockWithAConditionIsTried(t *testing.T) {
	for _, m := range linesOf(t, "../../config/internal/parse/testdata/words.txt", `(.*):.* when\b`) {
		if !slices.ContainsFunc(conditionPlaces, func(p valuePlace) bool { return p.block == m[1] }) {
			t.Errorf("conditionPlaces lacks %q", m[1])
		}
	}
}

const (
	inOffice      = `in_list(client, "office")`
	officeNetwork = "198.51.100.0/24"
)

func TestAListIsInUseInEveryPlace(t *testing.T) {
	for _, p := range conditionPlaces {
		usesOffice := func(c config.Condition) bool { return slices.Equal(c.Lists(), []string{"office"}) }
		if !slices.ContainsFunc(p.must(t, inOffice, officeNetwork).Conditions(), usesOffice) {
			t.Errorf("%s: the list counts as unused", p.text)
		}
	}
}

func findingsOf(t *testing.T, before, after *config.Config) (kinds []document.EffectKind) {
	found, err := replay.Derive(replay.Revision{Config: before}, replay.Revision{Config: after})
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range found {
		kinds = append(kinds, f.Kind)
	}
	return slices.Compact(kinds)
}

func TestStrictModeSeesAnOpeningInEveryPlace(t *testing.T) {
	const everybody = `in_cidr(client, ["0.0.0.0/0"])`
	for _, p := range conditionPlaces {
		closed := p.must(t, inOffice, officeNetwork)
		for name, c := range map[string]struct {
			before, after *config.Config
			want          document.EffectKind
		}{
			"a wider list":      {closed, p.must(t, inOffice, "0.0.0.0/0"), document.EffectOpened},
			"a wider condition": {closed, p.must(t, everybody), document.EffectOpened},
			"any country":       {p.must(t, `country == "DE"`), p.must(t, everybody), document.EffectOpened},
			"any destination":   {p.must(t, `in_cidr(destination, ["10.0.0.1"])`), p.must(t, everybody), document.EffectOpened},
			"a second office":   {closed, p.must(t, inOffice, officeNetwork, "203.0.113.0/24"), document.EffectAdmitted},
			"a smaller office":  {closed, p.must(t, inOffice, "198.51.100.0/25"), document.EffectClosed},
		} {
			got := findingsOf(t, c.before, c.after)
			if p.guards != slices.Contains(got, c.want) || !c.want.Harmful() && slices.Contains(got, document.EffectOpened) {
				t.Errorf("%s in %s: got %v", name, p.text, got)
			}
		}
	}
}

func TestStrictModeSeesThatATCPRouteHasLostItsCondition(t *testing.T) {
	p := valuePlace{text: inFrontend(`tcp = 443;route "r" {;backend = "app";sni = "a.org";@;}`)}
	got := findingsOf(t, p.must(t, "when = "+inOffice, officeNetwork), p.must(t, "", officeNetwork))
	if !slices.Contains(got, document.EffectOpened) {
		t.Errorf("got %v", got)
	}
}

func TestWhatStrictModeCannotTryIsUnknown(t *testing.T) {
	p := valuePlace{text: inFrontend(`tcp = "1000-30000";keep_port = true;route "r" {;backend = "app";when = port == 1500 && @;}`)}
	got := findingsOf(t, p.must(t, inOffice, officeNetwork), p.must(t, inOffice, "0.0.0.0/0"))
	if !slices.Equal(got, []document.EffectKind{document.EffectUnknown}) {
		t.Errorf("got %v", got)
	}
}

// Each value of the manual's table is put into each place. The parser must take it where the manual
// says so, the engine must compile it, and strict mode must notice if it no longer guards a server.
func TestEveryPlaceTakesTheValuesThatTheManualLists(t *testing.T) {
	phases := []string{"connection", "request", "response", "end"}
	for _, row := range linesOf(t, "../../docs/reference/values.md", "\\| (`.*?`) \\| (connection|request|response|end) \\|") {
		for word := range strings.SplitSeq(strings.ReplaceAll(row[1], "`", ""), ", ") {
			value, condition := spell(word)
			for i, p := range slices.Concat(conditionPlaces, textPlaces) {
				if p.phase == "" {
					continue
				}
				written, lacks := "${"+value+"}", []string{"raw_path"}
				if i < len(conditionPlaces) {
					written, lacks = condition, []string{"user", "claim", "request_id"}
				}
				want := slices.Index(phases, row[2]) <= slices.Index(phases, p.phase) || word == "status" && p.block == "page"
				want = want && (p.block == "log" || p.block == "response_headers" || !slices.Contains(lacks, word))
				c, err := p.with(written)
				if (err == nil) != want {
					t.Errorf("%s in %s: %v", written, p.text, err)
				}
				if err != nil {
					continue
				}
				if _, err := plan.Compile(c, nil); err != nil {
					t.Errorf("%s in %s is accepted, and cannot run: %v", written, p.text, err)
				}
				identifies := slices.Contains(strings.Fields("client peer country header cookie query client_certificate"), word)
				if p.guards && identifies && !slices.Contains(findingsOf(t, c, p.must(t, `port > 0`)), document.EffectOpened) {
					t.Errorf("%s in %s is removed unnoticed", written, p.text)
				}
			}
		}
	}
}

// spell returns a word of the manual as a value, and in a condition.
func spell(word string) (value, condition string) {
	switch word {
	case "header", "cookie", "query", "claim":
		word += `["k"]`
	case "client_certificate":
		word += ".subject"
	case "client", "destination":
		return word, "in_cidr(" + word + `, ["198.51.100.0/24"])`
	}
	return word, "matches(" + word + `, "^DE$")`
}
