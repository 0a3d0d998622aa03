package verify

import (
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// answer is what a client has got. As a text, it is the status, the headers as NAME=VALUE with + for
// each blank, and the body. The body of a recording server has the request that it has received.
type answer struct {
	status  string
	headers map[string]string
	body    string
}

// ofConnection are the headers of draft.Framing, which describe one hop or one moment.
var ofConnection = []string{"Date", "Connection", "Keep-Alive", "Content-Length", "Transfer-Encoding"}

// builtIn stands for a page that a program has made by itself.
const builtIn = "(its own page)"

// builtInPage matches the errors, redirects and lists of directories of nginx, HAProxy and skein.
var builtInPage = draft.Pattern(`^(<html>\r\n<head><title>(\d{3}|Index of) |<html><body><h1>\d{3} |` +
	`\d{3} [A-Z][\w' -]*(: |\n$)|<!doctype html>(<title>[\w ]+</title><a href=|\n<meta charset="utf-8"><meta name="viewport"))`)

// summary returns a response as the text of an answer. Several lines of one header are the same as
// a list in one line, except for cookies (RFC 9110, section 5.3).
func summary(resp *http.Response, body []byte) string {
	a := answer{status: strconv.Itoa(resp.StatusCode), headers: map[string]string{}, body: string(plainBody(resp.Header, body))}
	for name, values := range resp.Header {
		value := strings.ReplaceAll(strings.Join(values, ","), ", ", ",")
		if name == "Set-Cookie" {
			value = strings.Join(slices.Sorted(slices.Values(values)), nextCookie)
		}
		if !slices.Contains(ofConnection, name) {
			a.headers[name] = strings.ReplaceAll(value, " ", "+")
		}
	}
	if !a.served() && builtInPage().MatchString(a.body) {
		a.body = builtIn
	}
	return a.String()
}

// nextCookie separates the lines of Set-Cookie.
const nextCookie = "|"

var leadingHeader = draft.Pattern(`^([A-Z][\w.-]*)=([^ ]*)( |$)`)

func parseAnswer(text string) answer {
	a := answer{headers: map[string]string{}}
	a.status, a.body, _ = strings.Cut(text, " ")
	for {
		m := leadingHeader().FindStringSubmatch(a.body)
		if m == nil {
			return a
		}
		a.headers[m[1]], a.body = m[2], a.body[len(m[0]):]
	}
}

func (a answer) String() string {
	parts := []string{a.status}
	for _, name := range slices.Sorted(maps.Keys(a.headers)) {
		parts = append(parts, name+"="+a.headers[name])
	}
	if a.body != "" {
		parts = append(parts, a.body)
	}
	return strings.Join(parts, " ")
}

func (a answer) equal(o answer) bool {
	return a.status == o.status && a.body == o.body && maps.Equal(a.headers, o.headers)
}

func (a answer) has(header string) bool {
	_, found := a.headers[header]
	return found
}

// served reports whether a recording server has sent the answer.
func (a answer) served() bool { return a.has("X-Server") }

// isFile reports whether the answer is a served file. That of a HEAD has no text to tell it by.
func (a answer) isFile() bool {
	return !a.served() && (strings.HasPrefix(a.body, fileText) || a.has("Etag") || a.has("Last-Modified"))
}

func (a answer) refuses() bool { return !a.served() && a.status[0] != '2' && a.status[0] != '3' }

// list returns the elements of a header.
func (a answer) list(header string) []string {
	return strings.FieldsFunc(a.headers[header], func(r rune) bool { return r == ',' })
}

// removeElements removes from a header the elements for which drop is true, and a header that has
// no other.
func (a answer) removeElements(header string, drop func(string) bool) {
	all := a.list(header)
	if !slices.ContainsFunc(all, drop) {
		return
	}
	a.headers[header] = strings.Join(slices.DeleteFunc(all, drop), ",")
	if a.headers[header] == "" {
		delete(a.headers, header)
	}
}

// contentType returns the media type, and the rest from its semicolon on.
func (a answer) contentType() (media, parameters string) {
	value := a.headers["Content-Type"]
	media, _, _ = strings.Cut(value, ";")
	return media, strings.ToLower(value[len(media):])
}
