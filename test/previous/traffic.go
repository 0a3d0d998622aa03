package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// statusAspect is the result of a request or a check. If it differs, the other aspects are ignored.
const statusAspect = "status"

// traffic is a configuration for `skein run`, and the requests that it gets.
type traffic struct {
	Files map[string]string // edge.hcl is the configuration.
	Env   []string

	// Requests have a method and a URL, and behind each " | " a header or `from ADDRESS`. Behind
	// " # " stands what the request was derived from.
	Requests []string

	variants map[string]string // These configurations are only checked, by what they add.

	// around may observe more before and after the requests, which it sends by askAll.
	around func(seen observations, askAll func())
}

func (t traffic) String() string { return t.Files["edge.hcl"] }

func (t traffic) observe(s *stand, r release) (observations, error) {
	seen := observations{}
	if err := s.write(t.Files); err != nil {
		return nil, err
	}
	accepted, err := s.check(r, t.Env, seen, configuration, "edge.hcl")
	if !accepted || err != nil {
		return seen, err
	}
	for subject, text := range t.variants {
		only := observations{} // The warnings of the rest are known.
		if err := s.add("variant.hcl", text); err != nil {
			return nil, err
		}
		if _, err := s.check(r, t.Env, only, subject, "variant.hcl"); err != nil {
			return nil, err
		}
		maps.DeleteFunc(only, func(p point, _ string) bool { return seen[point{configuration, p.aspect}] == "printed" })
		maps.Copy(seen, only)
	}
	args := []string{"run", "edge.hcl"}
	if strings.Contains(t.String(), "certificates") {
		args = append(args, "--certificate", "site=private/site.pem")
	}
	stop, serves, err := s.serve(r, t.Env, seen, []string{"80", "81", "443", "444"}, nil, args...)
	if err != nil {
		return nil, err
	}
	defer stop()
	switch askAll := func() { s.askAll(t.Requests, seen) }; {
	case serves && t.around != nil:
		t.around(seen, askAll)
	case serves:
		askAll()
	}
	return seen, nil
}

// askAll sends each request on a connection of its own, and notes what client and servers get.
func (s *stand) askAll(requests []string, seen observations) {
	s.servers.take()
	for i, line := range requests {
		subject := fmt.Sprintf("%03d %s", i, line)
		if s.omitted[subject] {
			continue
		}
		note := func(aspect, value string) { seen[point{subject, aspect}] = s.withoutChance(value) }
		s.ask(line, note)
		received := s.servers.take()
		note("requests at the servers", fmt.Sprint(len(received)))
		for n, got := range received {
			for name, value := range got {
				note(fmt.Sprint("server ", n+1, " gets ", name), value)
			}
		}
	}
}

// chance matches ports of clients, IDs, and the ages of cached responses.
var chance = regexp.MustCompile(`\b[3-6]\d{4}\b|[0-9a-f]{8}[0-9a-f-]{8,}|ttl=\d+`)

func (s *stand) withoutChance(text string) string {
	return chance.ReplaceAllString(strings.ReplaceAll(text, s.root, ""), "*")
}

// transport returns one for a client address. It takes every host for the stand, and speaks HTTP/2
// with TLS if http2 is set.
func (s *stand) transport(from string, http2 bool) *http.Transport {
	return &http.Transport{
		DisableCompression: true, ForceAttemptHTTP2: http2, MaxIdleConnsPerHost: 16,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}},
		DialContext: func(ctx context.Context, _, address string) (c net.Conn, err error) {
			_, port, _ := net.SplitHostPort(address)
			dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
			err = s.host.Run(func() error {
				c, err = dialer.DialContext(ctx, "tcp", "127.0.0.1:"+port)
				return err
			})
			return c, err
		},
	}
}

var requestLine = regexp.MustCompile(`^(\S+) (https?)://([^/]+)([^?\s]*)\??(\S*)`)

func (s *stand) ask(line string, note func(aspect, value string)) {
	line, _, _ = strings.Cut(line, " # ")
	parts, from := strings.Split(line, " | "), "127.0.0.1"
	m := requestLine.FindStringSubmatch(parts[0])
	// An opaque URL is sent as it is spelled. With two slashes it would name a host.
	target := &url.URL{Scheme: m[2], Host: m[3], Opaque: m[4], RawQuery: m[5]}
	if strings.HasPrefix(m[4], "//") {
		target.Opaque, target.Path = "", m[4]
	}
	q := &http.Request{Method: m[1], URL: target, Header: http.Header{markHeader: {"1"}}}
	for _, part := range parts[1:] {
		switch name, value, _ := strings.Cut(part, " "); name {
		case "from":
			from = value
		case "Content-Length:":
			q.ContentLength, _ = strconv.ParseInt(value, 10, 64)
			q.Body = io.NopCloser(strings.NewReader(strings.Repeat("x", int(q.ContentLength))))
		default:
			q.Header.Add(strings.TrimSuffix(name, ":"), value)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	t := s.transport(from, true)
	defer t.CloseIdleConnections()
	p, err := t.RoundTrip(q.WithContext(ctx))
	if err != nil {
		note(statusAspect, "no response")
		return
	}
	defer p.Body.Close()
	note(statusAspect, fmt.Sprint(p.StatusCode))
	for name, values := range p.Header {
		// A body has a length if all of it has arrived with its head.
		if !slices.Contains([]string{"Date", "Age", "Retry-After", "Content-Length"}, name) {
			note("header "+name, strings.Join(values, " | "))
		}
	}
	body, err := io.ReadAll(p.Body)
	text := s.withoutChance(string(body))
	if p.Header.Get("Content-Encoding") != "" { // Encoders may change, and the engine's tests decode.
		text = "encoded"
	}
	note("body", fmt.Sprintf("%08x %v %.200q", crc32.ChecksumIEEE([]byte(text)), cmp.Or(err, io.EOF), text))
}
