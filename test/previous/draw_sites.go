package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/standin"
	"github.com/skeinlb/skein/internal/base/variable"
	"github.com/skeinlb/skein/internal/testkit/drawn"
)

// In the texts of this file, a semicolon stands for a line break.

// site is a configuration that is being drawn.
type site struct {
	dice
	targets  []target
	variants map[string]string
}

// target is a path that a rule names, with that rule.
type target struct{ path, rule string }

const siteBlocks = `limit "speed" {;bandwidth { response = "50MiB/s" };};limit "open" { max_requests = 1000 }
map "areas" {;key = path;entries = { "/admin/*" = "b", "/api" = "php" };}
backend "both" {;files {;root = "DIR/a";otherwise = "php";};}
`

var siteFiles = []string{"index.php", "index.html", "admin/index.php", "admin/a.txt", "api/a.php", "docs/a.css", ".env"}

// drawSite draws routes and rules with settings from the tables of the engine's generated tests.
func drawSite(d dice, _ *options) (scenario, error) {
	s := &site{dice: d, variants: map[string]string{}}
	text := siteBlocks
	for _, setting := range drawn.Reload {
		if setting.Block == "file" {
			text += d.one(setting.Choices...) + ";"
		}
	}
	for i, name := range []string{"a", "b"} {
		text += fmt.Sprintf(`backend %q {;%sserver "s" { address = "127.0.0.1:%d" };};`, name, s.settings("backend", "plain"), 9001+i)
	}
	params := fmt.Sprintf(`params = { X_A = "%s", X_B = "%s", X_C = "%s" };`, s.value(), s.value(), s.value())
	text += `backend "php" {;fastcgi {;root = "DIR/a";` + params + `};server "s" { address = "` + fastCGIServer + `" };};`
	var routes string
	for i := range 2 + d.IntN(5) {
		routes += s.route(i)
	}
	rest := `backend = "` + d.one("a", "a", "php", "both") + `";` + d.sometimes(2, "cache {};")
	if d.oneIn(2) {
		text += `frontend "f" {;bind = "127.0.0.1";http = 80;https = 443;certificates = "site";` + s.settings("frontend", "plain") + rest + routes + "};"
	} else {
		text += `site "http://www.example.com" {;` + rest + routes + "};"
	}
	names := strings.NewReplacer(";", "\n", "<a>", "127.0.0.1:9003", "<b>", "127.0.0.1:9004", "OTHER", "127.0.0.1:9003", "UNUSED", "127.0.0.1:9004")
	t := traffic{Files: map[string]string{"edge.hcl": names.Replace(text)}, Requests: s.requests(strings.Contains(text, "https = 443")), variants: map[string]string{}}
	for subject, block := range s.variants {
		t.variants[subject] = names.Replace(text + block)
	}
	for _, name := range siteFiles {
		t.Files["a/"+name], t.Files["b/"+name] = "a said "+name, "b said "+name
	}
	return t, nil
}

var (
	firstWord = regexp.MustCompile(`(?:^|;)(\w+)`)
	// byChance matches the settings under which two runs choose other servers, or take long.
	byChance = regexp.MustCompile(`least_|"t" \{|outlier|circuit_breaker|burst = "1KiB"|untrusted`)
)

// settings draws some lines for a block, with each word at most once.
func (s *site) settings(block, server string) (lines string) {
	var used []string
	for _, setting := range slices.Concat(drawn.Traffic, drawn.Reload) {
		if setting.Block != block || !setting.Suits(server) || !s.oneIn(8) {
			continue
		}
		choice, isNew := s.one(setting.Choices...), true
		for _, m := range firstWord.FindAllStringSubmatch(choice, -1) {
			isNew, used = isNew && !slices.Contains(used, m[1]), append(used, m[1])
		}
		if isNew && !byChance.MatchString(choice) {
			lines += choice + ";"
		}
	}
	return lines
}

// value draws a value of the request or its connection, for a text.
func (s *site) value() string {
	words := []string{"client", "host", "path", "query", "scheme", "method", `header["X-Team"]`, `cookie["id"]`}
	for _, row := range variable.Table {
		if row.Phase <= variable.Request && row.Word != "node" {
			words = append(words, row.Word)
		}
	}
	return "${" + s.one(words...) + "}"
}

func (s *site) name() string { return s.one("admin", "api", "docs", "users", "index.php", ".env") }

// expression draws a regular expression for paths.
func (s *site) expression() string {
	text := s.one("^", "^", "^", "", "(?i)^")
	for range 1 + s.IntN(2) {
		text += "/" + s.one(regexp.QuoteMeta(s.name()), "(admin|api)", "[a-z0-9-]+", "[0-9]+", "[a-z]{2,8}", "[^/]+", ".*", `\w+[.]php`)
	}
	return text + s.one("", "$", "/$", "/$", "/?$", "(/|$)", "/")
}

// condition draws the condition of a route, and returns paths that satisfy it.
func (s *site) condition() (line string, paths []string) {
	path := "/" + s.name()
	var when string
	switch s.IntN(7) {
	case 0:
		return fmt.Sprintf("path = %q", path+s.one("", "/", "/*", "/*")), []string{path, path + "/a.txt"}
	case 1:
		path = s.one(path, path+"/", "/.", "//", path+"//")
		when, paths = fmt.Sprintf("starts_with(%s, %q)", s.one("path", "lower(path)", "uri"), path), []string{path + "a"}
	case 2:
		path += s.one("", "/", "?do=admin")
		when, paths = fmt.Sprintf("%s == %q", s.one("uri", "uri", "path"), path), []string{path, strings.Replace(path, "index.php", "", 1)}
	default:
		expression := s.expression()
		when, paths = fmt.Sprintf("matches(%s, %q)", s.one("path", "path", "path", "uri"), expression), standin.Examples(expression)
	}
	if s.oneIn(4) {
		when += s.one(" && ", " && ", " || ") + s.one(`method == "POST"`, `header["X-Team"] == "blue"`, `query["v"] != "1"`, `!present(cookie["id"])`, `!in_list(client, "known")`)
	}
	return "when = " + when, paths
}

// route draws a route or a rule, and for some of them a test block.
func (s *site) route(number int) string {
	condition, paths := s.condition()
	kind, backend := "route", s.one("a", "b", "php", "files", "both")
	action, expect := `backend = "`+backend+`";`+s.settings("route", "plain"), `backend = "`+backend+`"`
	switch s.IntN(10) {
	case 0, 1, 2:
		status := s.one("200", "401", "403", "403", "404", "410", "410", "503")
		action, expect = "respond { status = "+status+" };", "status = "+status
	case 3:
		action, expect = s.one(`redirect = "/moved";`, `redirect = "https://other.example${uri}";`, `drop = "reset";`, `backend = map("areas");`), "refused = false"
	case 4: // A split is drawn only with weights that leave nothing to chance.
		action, expect = s.one(`split = { a = 0, b = 100 };`, `split = { a = 1, b = 0 };`), s.one(`backend = "a"`, `backend = "b"`)
	case 5:
		kind, expect = "rule", s.one("refused = true", "refused = false")
		action = s.one(`auth = "staff";`, `allow = "known";`, `deny = "known";`, `limit = "l";`, `max_body = "1KiB";`, `cache = false;`,
			`request_headers { set = { X-Value = "`+s.value()+`" } };`, `response_headers { set = { X-Rule = "1" } };`)
	}
	rule := kind + " " + condition + ", " + strings.Split(action, ";")[0]
	for _, path := range paths {
		if strings.HasPrefix(path, "/") {
			s.targets = append(s.targets, target{path, rule})
		}
	}
	if len(paths) > 0 && (s.oneIn(4) || strings.HasPrefix(action, "split")) {
		s.variants["a test with "+expect+" for "+rule] = fmt.Sprintf(`test "t" {;url = "http://www.example.com%s";expect { %s };};`, paths[0], expect)
	}
	return fmt.Sprintf(`%s "r%d" {;%s;%s};`, kind, number, condition, action)
}

// requests draws some for each path that a rule names, and for its near misses.
func (s *site) requests(secure bool) (all []string) {
	for _, name := range []string{"", "other", "own", "guarded", s.one(siteFiles...)} {
		s.targets = append(s.targets, target{"/" + name, "no rule"})
	}
	for _, t := range s.targets {
		path, query, _ := strings.Cut(t.path, "?")
		bare := "/" + strings.Trim(path, "/")
		odd := s.one("/"+path, strings.ToUpper(path), bare+"x", bare+"/a.php/b", "/x/.."+path, bare+"%2F", bare+";v=1", "/%2e"+path, bare+"/.")
		for _, spelling := range slices.Compact([]string{path, bare, strings.TrimSuffix(bare, "/") + "/", odd}) {
			scheme := "http"
			if secure && s.oneIn(3) {
				scheme = "https"
			}
			line := s.request(scheme+"://www.example.com"+spelling, query) + " # near " + t.rule
			if all = append(all, line); s.oneIn(3) { // A cache may have it now.
				all = append(all, line)
			}
		}
	}
	return all
}

func (s *site) request(url, query string) string {
	method := s.one("GET", "GET", "GET", "GET", "GET", "HEAD", "POST")
	if query == "" {
		query = s.sometimes(4, "v=1", "v=2&v=1", "status=302", "status=404", "status=500", "private", "type=text/event-stream")
	}
	line := method + " " + strings.TrimSuffix(url+"?"+query, "?")
	line += s.sometimes(4, " | Authorization: Basic YmVuOnBhc3N3b3Jk") + s.sometimes(5, " | X-Team: blue", " | Cookie: id=1", " | X-Forwarded-For: 192.0.2.1")
	line += s.sometimes(5, " | Accept-Encoding: gzip, br", " | Range: bytes=1-3") + s.sometimes(6, " | from 192.0.2.7")
	if method == "POST" {
		line += " | Content-Length: " + s.one("10", "2000")
	}
	return line
}
