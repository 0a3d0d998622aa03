// Package variable lists the values of conditions and texts that do not come from the head of a
// request, and the phase in which each becomes known. The parser, the engine and the manual all
// follow this table.
package variable

import (
	"net/netip"
	"slices"
)

// Phase is a point in the life of a request. A place in the configuration takes the values of its
// own phase and of the earlier ones. The zero value is that of most places.
type Phase int8

const (
	Connection Phase = iota - 1
	Request
	Response
	End
)

func (p Phase) String() string { return [...]string{"connection", "request", "response", "end"}[p+1] }

// Key is the index of a value in Table.
type Key uint8

const (
	Node Key = iota
	Frontend
	Peer
	ClientPort
	TLSVersion
	TLSCipher
	Protocol
	Status
	Site
	Route
	Backend
	ServerName
	ServerAddress
	Retries
	RequestMs
	QueueMs
	ConnectMs
	ResponseMs
	ConnectSeconds
	ResponseSeconds
	TraceID
	DryRun
	Time
	TimeLocal
	TimeUnix
	Target
	RequestLine
	BytesIn
	BytesOut
	TotalMs
	TotalSeconds
	Cause
	Termination
)

// Row describes a value.
type Row struct {
	Word    string
	Phase   Phase
	Numeric bool
	Meaning string
}

// Table has a row for each Key.
var Table = [...]Row{
	Node:            {"node", Connection, false, "the name of this node"},
	Frontend:        {"frontend", Connection, false, "the name of the frontend"},
	Peer:            {"peer", Connection, false, "the address that has connected, which may be a trusted proxy"},
	ClientPort:      {"client_port", Connection, true, "its port"},
	TLSVersion:      {"tls.version", Connection, false, "such as `TLSv1.3`, if skein terminates TLS"},
	TLSCipher:       {"tls.cipher", Connection, false, "the IANA name, such as `TLS_AES_128_GCM_SHA256`"},
	Protocol:        {"protocol", Request, false, "`HTTP/1.0`, `HTTP/1.1`, `HTTP/2.0` or `HTTP/3.0`"},
	Status:          {"status", Response, true, "the status of the response; also in a `page`"},
	Site:            {"site", Response, false, "the first host of the site"},
	Route:           {"route", Response, false, "the name of the route"},
	Backend:         {"backend", Response, false, "the name of the backend"},
	ServerName:      {"server.name", Response, false, "the last server that was tried; empty for a cache hit. `server` is the same"},
	ServerAddress:   {"server.address", Response, false, "its address and port, or its socket"},
	Retries:         {"retries", Response, true, "further attempts"},
	RequestMs:       {"request_ms", Response, true, "the time for receiving the request's headers"},
	QueueMs:         {"queue_ms", Response, true, "the time in the queue"},
	ConnectMs:       {"connect_ms", Response, true, "the time for connecting"},
	ResponseMs:      {"response_ms", Response, true, "the time until the server's headers"},
	ConnectSeconds:  {"connect_seconds", Response, true, "`connect_ms` as nginx writes it"},
	ResponseSeconds: {"response_seconds", Response, true, "`response_ms` likewise"},
	TraceID:         {"trace_id", Response, false, "the ID of the trace"},
	DryRun:          {"dry_run", Response, false, "the limit with `dry_run` that would have refused the request"},
	Time:            {"time", Response, false, "the start of the request, as `2026-01-02T15:04:05.000000Z`"},
	TimeLocal:       {"time_local", Response, false, "the same as `02/Jan/2026:16:04:05 +0100`"},
	TimeUnix:        {"time_unix", Response, true, "the same in seconds since 1970, as `1767366245.000`"},
	Target:          {"target", End, false, "path and query as the client has sent them"},
	RequestLine:     {"request_line", End, false, "method, target and protocol"},
	BytesIn:         {"bytes_in", End, true, "bytes from the client, with headers"},
	BytesOut:        {"bytes_out", End, true, "bytes to the client, with headers"},
	TotalMs:         {"total_ms", End, true, "the time from the first byte to the last"},
	TotalSeconds:    {"total_seconds", End, true, "the same as nginx writes it"},
	Cause:           {"cause", End, false, "why the request or session has ended"},
	Termination:     {"termination", End, false, "HAProxy's two letters for that"},
}

// Choices has all values of the words that have only a few.
var Choices = map[string][]string{
	"tls.version": {"TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"},
	"protocol":    {"HTTP/1.0", "HTTP/1.1", "HTTP/2.0", "HTTP/3.0"},
}

// Find returns the key of a word.
func Find(word string) (Key, bool) {
	i := slices.IndexFunc(Table[:], func(r Row) bool { return r.Word == word })
	return Key(i), i >= 0
}

// Source has the values of one request or session. A result is valid until the next call, and the
// caller may change it.
type Source interface {
	Value(Key) []byte
	ResponseHeader(lowerName string) []byte // nil means that it is absent.
	Destination() netip.Addr
}

// Number reads a decimal number without a sign. It allocates nothing.
func Number(text []byte) (n float64, ok bool) {
	scale := 0.0
	for _, c := range text {
		switch {
		case '0' <= c && c <= '9':
			n, scale, ok = 10*n+float64(c-'0'), 10*scale, true
		case c == '.' && scale == 0:
			scale = 1
		default:
			return 0, false
		}
	}
	return n / max(scale, 1), ok
}
