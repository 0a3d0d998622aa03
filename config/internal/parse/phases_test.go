package parse_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/variable"
	model "github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/testkit/golden"
)

const (
	inRoute   = "site \":80\" {\nroute \"r\" {\nservers = \"192.0.2.1:80\"\n%s\n}\n}"
	inTCP     = "frontend \"f\" {\nbind = \"192.0.2.9\"\ntcp = 25\nroute \"r\" {\nservers = \"192.0.2.1:25\"\n%s\n}\n}"
	inHeaders = "site \":80\" {\nservers = \"192.0.2.1:80\"\nresponse_headers {\nremove = \"A\"\n%s\n}\n}"
	inLog     = "log {\nto = \"stdout\"\n%s\n}"
	inLimit   = "limit \"l\" {\n%s\n}"
)

func TestEachPlaceTakesTheValuesOfItsPhase(t *testing.T) {
	places := map[string]variable.Phase{inTCP: variable.Connection, inRoute: variable.Request, inHeaders: variable.Response, inLog: variable.End}
	for place, phase := range places {
		for _, row := range variable.Table {
			c, found := config.ParseFile("edge.hcl", fmt.Appendf(nil, place, "when = "+row.Word+` != ""`))
			if (c != nil) != (row.Phase <= phase) {
				t.Errorf("%s in the phase %v: %v", row.Word, phase, found)
			}
		}
	}
	for _, text := range [][2]string{
		{inRoute, "when = port > 80"}, {inRoute, `request_headers { set = { A = "${node}" } }`}, {inTCP, `when = port == 25`},
		{inHeaders, `when = path == "/"`}, {inHeaders, `set = { B = "${response_header["c"]}" }`}, {inHeaders, "}\nresponse_headers {"},
		{inLog, `format = "${host}"`}, {inLog, `fields = { s = "${status}" }`}, {inLog, "}\nlog \"b\" {\nto = \"syslog\""},
		{inLog, `when = status >= "500"`}, {inLimit, `rate = "5/1m"`}, {inLimit, `errors = "5/d"`}, {inLimit, "rate = \"5/m\"\nban = \"1h\""},
	} {
		c, found := config.ParseFile("edge.hcl", fmt.Appendf(nil, text[0], text[1]))
		if c == nil {
			t.Errorf("%s: %v", text[1], found)
		}
	}
}

func TestAComparisonKeepsItsNumber(t *testing.T) {
	c, found := config.ParseFile("edge.hcl", fmt.Appendf(nil, inLog, "when = 500 <= status"))
	if c == nil || c.Log.When.AcceptsNumber(499) || !c.Log.When.AcceptsNumber(500) {
		t.Errorf("the bound is not 500: %v", found)
	}
}

func TestEnvIsATextOrANumberWithoutACluster(t *testing.T) {
	t.Setenv("PORT", "8001")
	t.Setenv("EMPTY", "")
	t.Setenv("TOKEN", "hidden")
	text := []byte(`frontend "f" {
		bind = env("EMPTY", "127.0.0.1")
		http = env("PORT")
		servers = "${env("UNSET", "192.0.2.1")}:${env("PORT", 80)}"
		request_headers { set = { A = env("TOKEN", "none"), B = "${env("UNSET", "b")}" } }
	}`)
	if c, _ := config.ParseFile("edge.hcl", text); c != nil {
		t.Error("a cluster would take the text")
	}
	c, found := config.Environment(os.LookupEnv).ParseAny("edge.hcl", text)
	if c == nil {
		t.Fatal(found)
	}
	filled, err := c.Fill(func(u config.SecretUse) (string, error) { return os.Getenv(u.Name), nil })
	if err != nil {
		t.Fatal(err)
	}
	f := filled.Frontends[0]
	got := fmt.Sprint(filled.Listeners(f)[0].Addr, filled.Backends[0].Servers[0].Address, f.RequestHeaders.Set, c.Frontends[0].RequestHeaders.Set)
	if want := `127.0.0.1:8001 192.0.2.1:8001 [{A hidden} {B b}] [{A env("TOKEN")} {B b}]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if c, _ := config.Environment(os.LookupEnv).ParseStandalone("edge.hcl", fmt.Appendf(nil, inLog, `format = env("UNSET")`)); c != nil {
		t.Error("an unset variable without a default is accepted")
	}
}

func FuzzLog(f *testing.F) {
	f.Add(`status >= 500 || 1.5 < total_ms && present(response_header["a"])`, `"${client} \"${lower(server.name)}\" $${x}"`)
	f.Add(`tls.version[0] > -1`, `"${env("A", env())}${tls}"`)
	f.Add(`!one_of(status, [401, "403"])`, `"{\"a\": ${replace(target, "a", "b")}}"`)
	f.Fuzz(func(t *testing.T, when, format string) {
		read := func(when, format string) *config.Log {
			c, _ := config.Environment(os.LookupEnv).ParseStandalone("edge.hcl", fmt.Appendf(nil, inLog, "when = "+when+"\nformat = "+format))
			if c == nil || c.Log.When == nil || c.Log.Line == nil {
				return nil
			}
			return c.Log
		}
		if l := read(when, format); l != nil {
			if again := read(l.When.String(), format); again == nil || again.When.String() != l.When.String() {
				t.Fatalf("%q is understood as %s, which means something else", when, l.When)
			}
		}
	})
}

func TestTheManualListsEachValueWithItsPhase(t *testing.T) {
	const page = "../../../docs/reference/values.md"
	table := "| Value | Phase | Meaning |\n|---|---|---|\n"
	for phase := variable.Connection; phase <= variable.End; phase++ {
		var words []string
		for _, v := range model.ValueWords {
			written := v.Places != 0 || v.Field == config.FieldDestination || v.Field == config.FieldRawPath
			if written && (config.Operand{Field: v.Field}).Phase() == phase {
				words = append(words, "`"+v.Word+"`")
			}
		}
		if words != nil {
			table += fmt.Sprintf("| %s | %v | See [conditions](#conditions) and [variables](#variables). |\n", strings.Join(words, ", "), phase)
		}
		if (config.Operand{Field: config.FieldResponseHeader}).Phase() == phase {
			table += fmt.Sprintf("| `response_header[\"k\"]` | %v | The first header with that name. Logs and limits see it before `set`, `add` and `remove`. |\n", phase)
		}
		for _, row := range variable.Table {
			if row.Phase == phase {
				table += fmt.Sprintf("| `%s` | %v | %s |\n", row.Word, phase, row.Meaning)
			}
		}
	}
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	golden.File(t, page, regexp.MustCompile(`\| Value \| Phase .*\n(\|.*\n)*`).ReplaceAllLiteralString(string(text), table))
}

func TestARegularExpressionIsAcceptedUpToItsLimit(t *testing.T) {
	for form, limit := range map[string]int{
		`when = matches(path, "%s")`:            16 << 10,
		`format = "${replace(path, "%s", "")}"`: 1024,
	} {
		for _, size := range []int{limit, limit + 1} {
			line := fmt.Sprintf(form, strings.Repeat("a", size))
			c, found := config.ParseFile("edge.hcl", fmt.Appendf(nil, inLog, line))
			if accepted := c != nil; accepted != (size == limit) {
				t.Errorf("%s with %d bytes: accepted is %t: %.200v", form, size, accepted, found)
			}
		}
	}
}
