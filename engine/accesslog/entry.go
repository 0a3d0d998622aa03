package accesslog

import (
	"net/netip"

	"github.com/skeinlb/skein/internal/base/limits"
)

// MaxHeaders bounds the request header fields that lines show.
const MaxHeaders = limits.LogHeaders

// MaxFields bounds the fields that a configuration adds to lines.
const MaxFields = limits.LogFields

// Entry is what is said of one request or session. A loop uses one again and again; its slices are looked at during Append alone.
type Entry struct {
	Start    int64 // when the first byte was there, in nanoseconds since 1970
	Client   netip.AddrPort
	Peer     netip.Addr // the trusted proxy that spoke for the client; then the port is the proxy's
	TCP      bool
	TLS      bool // between the client and us
	Frontend string
	Site     string   // The first host of its site or route; "": none
	Route    string   // "": none
	Backend  string   // "": none
	Server   string   // "": none
	Subject  []byte   // of the certificate that the client has shown; empty: none
	Trace    [16]byte // that it is a part of; zero: none
	SNI      []byte   // of a session: the name that the client asked for in TLS; empty: none

	// Of the request; without a Method there was none, or it was malformed.
	Method  []byte
	Target  []byte
	Host    []byte
	Major   uint8 // of the version of HTTP; 0: 1
	Minor   uint8
	Headers [MaxHeaders][]byte // as many as the settings name; nil: there was none
	Fields  [MaxFields][]byte  // as many as the settings name

	ResponseHeaders [MaxHeaders][]byte // like Headers
	Texts           [][]byte           // one for each of Settings.Texts

	ServerAddress         netip.AddrPort
	ServerSocket          string
	TLSVersion, TLSCipher uint16
	DryRun                string // This limit would have refused the request.

	Status  int // 0: nothing was answered
	In, Out int64
	Retries int
	Moved   bool // from one server to another, at one of them
	Cause   string
	Code    [2]byte // HAProxy's, for the cause

	// In nanoseconds; negative: it never came to that.
	Request, Queue, Connect, Response, Total int64

	// How many others there were, in the moment in which it ended.
	Connections, FrontendConnections, BackendActive, ServerActive int64
	Ahead                                                         int64 // in the queue when it was entered
}
