package escape_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"mime"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"github.com/skeinlb/skein/internal/escape"
)

// fill writes v for each "@" in a template. It also returns the first doubt.
func fill(s escape.Syntax, template string, k escape.Kind, v string) (text, doubt string) {
	var parts []escape.Part
	for literal := range strings.SplitSeq(template, "@") {
		parts = append(parts, escape.Part{Literal: literal}, escape.Part{Kind: k})
	}
	parts = parts[:len(parts)-1]
	escape.Locate(s, parts)
	var out []byte
	for _, p := range parts {
		if out = append(out, p.Literal...); p.Kind != escape.Literal {
			out = p.Place.Append(out, []byte(v))
		}
	}
	for _, d := range escape.Doubts(parts) {
		doubt = d.Why
	}
	return string(out), doubt
}

func ofURL(part func(*url.URL) string) func(string) string {
	return func(text string) string {
		u, err := url.Parse(text)
		if err != nil {
			return "error: " + err.Error()
		}
		return part(u)
	}
}

var parameter = ofURL(func(u *url.URL) string {
	if q := u.Query(); len(q) == 2 && q.Get("z") == "1" {
		return q.Get("q")
	}
	return "other parameters: " + u.RawQuery
})

// ofPage returns the attribute of that name in a page with one element, or its text for "".
func ofPage(name string) func(string) string {
	return func(page string) (value string) {
		z, tags := html.NewTokenizer(strings.NewReader(page)), 0
		for z.Next() != html.ErrorToken {
			switch t := z.Token(); {
			case t.Type != html.TextToken:
				if tags++; len(t.Attr) > 1 || tags > 2 {
					return "more markup: " + page
				}
				if len(t.Attr) == 1 && t.Attr[0].Key == name {
					value = t.Attr[0].Val
				}
			case name == "":
				value += t.Data
			}
		}
		return value
	}
}

func ofJSON(text string) string {
	var object map[string]any
	if err := json.Unmarshal([]byte(text), &object); err != nil || len(object) != 1 {
		return "other JSON: " + text
	}
	return fmt.Sprint(object["v"])
}

// A real parser of each syntax finds exactly the value that was written, and nothing besides it.
func TestAParserGetsBackTheValueAtEveryPlace(t *testing.T) {
	page, data := escape.OfTypes("text/html"), escape.OfTypes("application/json")
	places := []struct {
		syntax   escape.Syntax
		template string
		read     func(string) string
	}{
		{escape.URL, "https://example.com/find?q=@&z=1", parameter},
		{escape.Target, "/find?q=@&z=1", parameter},
		{escape.OfHeader("Location"), "/users/@/home", ofURL(func(u *url.URL) string {
			segments := strings.Split(u.EscapedPath(), "/")
			v, _ := url.PathUnescape(segments[2])
			return v + strings.Join(segments[min(4, len(segments)):], "/") + u.RawQuery + u.Fragment
		})},
		{escape.OfHeader("Link"), "</find?q=@&z=1>; rel=next", func(s string) string { return parameter(s[1:strings.IndexByte(s, '>')]) }},
		{escape.OfHeader("Set-Cookie"), "v=@; Path=/", func(s string) string {
			c, err := http.ParseSetCookie(s)
			if err != nil || c.Raw != "v="+c.Value+"; Path=/" {
				return "other cookie: " + s
			}
			v, _ := url.PathUnescape(c.Value)
			return v
		}},
		{escape.OfHeader("Content-Disposition"), `attachment; filename="@"`, func(s string) string {
			_, parameters, _ := mime.ParseMediaType(s)
			v, _ := url.PathUnescape(parameters["filename"])
			return v
		}},
		{page, "<p>@</p>", ofPage("")},
		{page, "<p title='@'></p>", ofPage("title")},
		{page, "<p title=@></p>", ofPage("title")},
		{page, `<a href="/find?q=@&amp;z=1"></a>`, func(s string) string { return parameter(ofPage("href")(s)) }},
		{page, `<script>{"v": "@"}</script>`, func(s string) string { return ofJSON(ofPage("")(s)) }},
		{page, `<p onclick='{"v": "@"}'></p>`, func(s string) string { return ofJSON(ofPage("onclick")(s)) }},
		{page, `<p onclick="{&quot;v&quot;: @}"></p>`, func(s string) string { return ofJSON(ofPage("onclick")(s)) }},
		{data, `{"v": "@"}`, ofJSON},
		{data, `{"v": @}`, ofJSON},
	}
	pieces := strings.Fields(`a z=2 & ; , = ? # / \ " ' < > </script> --> + @ : . é ` + "` ${ } ( )")
	pieces = append(pieces, " ", "\n", "\u2028")
	rng := rand.New(rand.NewPCG(1, 0))
	for range 500 {
		v := "v"
		for range rng.IntN(6) {
			v += pieces[rng.IntN(len(pieces))]
		}
		for _, p := range places {
			text, _ := fill(p.syntax, p.template, escape.Text, v)
			if got := p.read(text); got != v {
				t.Fatalf("%s with %q is %s, which reads as %q", p.template, v, text, got)
			}
		}
	}
}

func TestAValueChoosesNoSiteUnlessThereIsADoubt(t *testing.T) {
	page := escape.OfTypes("text/html")
	for _, c := range []struct {
		syntax                escape.Syntax
		template              string
		kind                  escape.Kind
		value, want, doubtful string
	}{
		{escape.URL, "https://@.corp.test/", escape.Text, "other.test/", "https://other.test%2F.corp.test/", ""},
		{escape.URL, "https://corp.test@", escape.Text, ".other.test", "https://corp.test/.other.test", ""},
		{escape.URL, "https://corp.test@", escape.Text, "/a?b=1", "https://corp.test/a?b=1", ""},
		{escape.URL, "https://corp.test@@", escape.Text, "", "https://corp.test/", ""},
		{escape.URL, "https://corp.test:@/", escape.Text, "1@other.test", "https://corp.test:1%40other%2Etest/", ""},
		{escape.URL, "https://@/", escape.Host, "[::1]:8443", "https://[::1]:8443/", ""},
		{escape.URL, "/@", escape.Text, `/\other.test`, "/%5Cother.test", ""},
		{escape.URL, "@", escape.URI, "//other.test/?a", "/other.test/?a", ""},
		{escape.URL, "/@/other.test", escape.Text, "", "/./other.test", ""},
		{escape.URL, "/a/@/b", escape.Text, "..", "/a/%252E%252E/b", ""},
		{escape.URL, "/login?next=@", escape.URI, "/a?b=1%262&c", "/login?next=/a?b%3D1%25262%26c", ""},
		{escape.Target, "/find?q=@", escape.Path, "/a%20b&admin=1", "/find?q=/a%20b%26admin%3D1", ""},
		{escape.Target, "/find?a=1&@", escape.Query, "b=2&c=%20", "/find?a=1&b=2&c=%20", ""},
		{escape.URL, "https://@/", escape.Text, "other.test", "https://other.test/", "site"},
		{escape.URL, "https://shop.@", escape.Text, "other.test", "https://shop.other.test", "site"},
		{escape.URL, "@", escape.Text, "https://other.test/", "https://other.test/", "site"},
		{page, `<a href="@">`, escape.Text, "javascript:alert(1)", `<a href="./javascript:alert(1)">`, "site"},
		{page, `<p @>`, escape.Text, "onclick=a", `<p onclick%3Da>`, "tag"},
		{page, `<style>p{color:@}</style>`, escape.Text, "a}", `<style>p{color:a\7D }</style>`, "style"},
		{escape.OfTypes("application/json"), `{"n": @}`, escape.Text, "17", `{"n": 17}`, "string"},
		{escape.OfTypes("application/json"), `"@"`, escape.Text, "\xff", `"\ufffd"`, ""},
		{escape.OfTypes("text/plain", "text/html"), `<p>@`, escape.Text, "<b>", `<p>&lt;b&gt;`, ""},
		{escape.OfTypes("text/plain", ""), `<p>@`, escape.Text, "<b>", `<p>%3Cb%3E`, "type"},
	} {
		got, doubt := fill(c.syntax, c.template, c.kind, c.value)
		if got != c.want || (doubt == "") != (c.doubtful == "") || !strings.Contains(doubt, c.doubtful) {
			t.Errorf("%s with %q: got %s and the doubt %q, want %s and one about %q", c.template, c.value, got, doubt, c.want, c.doubtful)
		}
	}
}
