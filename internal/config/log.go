package config

import (
	"cmp"
	"slices"
	"strings"
)

// Log is the access log: a line for each request and each session, on every node. A nil Log is none.
type Log struct {
	Format  LogFormat
	To      string   // "stdout", "syslog", "syslog://ADDRESS:PORT", or the absolute path of a file
	Headers []string // of requests, in lower case: what lines show of them
	Fields  []LogField
	Pos     Pos

	ResponseHeaders []string // in lower case
	Facility        string   // of syslog; "": local0
	Tag             string   // the program's name in syslog; "": skein

	Name   string  // It is empty for Config.Log and Site.Log.
	Line   []*Text // The parts of the format LogOwn. Each is a literal or one value.
	When   *Cond   // nil: always.
	Sample float64 // The share of the lines that are written; 0: all.

	SyslogHeader SyslogHeader // 0: SyslogLocal for "syslog", and otherwise SyslogRFC5424.
	NoSyslogPID  bool
}

// SyslogHeader is the form of what precedes a line in a syslog message.
type SyslogHeader uint8

// SyslogLocal is RFC 3164 without a host name, as the C library writes it.
const (
	SyslogLocal SyslogHeader = iota + 1
	SyslogRFC3164
	SyslogRFC5424
)

func LogList(unnamed *Log, named []*Log) []*Log {
	if unnamed == nil {
		return named
	}
	return append([]*Log{unnamed}, named...)
}

// LogsOf returns the logs for the requests of a site, or with nil for all other traffic. A site's
// log replaces the one of the same name at the top.
func (c *Config) LogsOf(site *Site) []*Log {
	all := slices.Clone(LogList(c.Log, c.NamedLogs))
	if site == nil {
		return all
	}
	for _, own := range LogList(site.Log, site.NamedLogs) {
		all = append(slices.DeleteFunc(all, func(l *Log) bool { return l.Name == own.Name }), own)
	}
	return all
}

// AllLogs yields each log with its site, which is nil at the top. That of a site with several
// frontends comes several times.
func (c *Config) AllLogs(yield func(*Site, *Log) bool) {
	more := true
	for _, l := range c.LogsOf(nil) {
		more = more && yield(nil, l)
	}
	for _, f := range c.Frontends {
		for _, site := range f.Sites() {
			for _, l := range LogList(site.Log, site.NamedLogs) {
				more = more && yield(site, l)
			}
		}
	}
}

// Facilities are the names of syslog's facilities, by their numbers (RFC 5424, 6.2.1).
var Facilities = strings.Fields(`kern user mail daemon auth syslog lpr news uucp cron authpriv ftp
	ntp audit alert cron2 local0 local1 local2 local3 local4 local5 local6 local7`)

// FacilityCode returns the number of the log's syslog facility.
func (l *Log) FacilityCode() int { return slices.Index(Facilities, cmp.Or(l.Facility, "local0")) }

// LogField is a text that the line of each HTTP request has.
type LogField struct {
	Name string
	Text *Text
}

func (f LogField) String() string { return f.Name + "=" + f.Text.String() }

// LogFormat is the form of the access log's lines.
type LogFormat uint8

const (
	LogJSON LogFormat = iota + 1
	LogHAProxy
	LogCombined
	LogOwn
)

func (f LogFormat) String() string {
	switch f {
	case LogJSON:
		return "json"
	case LogHAProxy:
		return "haproxy"
	case LogCombined:
		return "combined"
	case LogOwn:
		return "own format"
	}
	return "unknown"
}

// Recording is what a node stores of its traffic.
type Recording uint8

// The values of record in node.hcl.
const (
	RecordFull      Recording = iota
	RecordAnonymous           // It keeps no addresses of clients.
	RecordOff                 // It keeps no addresses, and nothing on disk.
)

// FirstHost returns the first host of the site of r, or else of r, or "" if it has none.
func (r *Route) FirstHost() string {
	if r.Site != nil && len(r.Site.Hosts) > 0 {
		return r.Site.Hosts[0]
	}
	if len(r.Hosts) > 0 {
		return r.Hosts[0]
	}
	return ""
}

// Traces says where spans of requests go, by OTLP over HTTP. A nil *Traces is none.
type Traces struct {
	URL     string  // whole, with its path
	Sample  float64 // the share of traces that are sent, of those that begin here: 0..1
	Headers []Header
	Pos     Pos
}
