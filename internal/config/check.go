package config

import "time"

// Agent is a program on each server of a backend that says how much the server wants to do, in HAProxy's language for it.
type Agent struct {
	Port     uint16
	Interval time.Duration
	Timeout  time.Duration
	Send     string // what it is told first; "": nothing
}

// CheckStep is one step of a check that is a dialogue. A step of TCP connects, sends and expects,
// in this order, and may leave out any of these. A step of HTTP is a request on a new connection.
type CheckStep struct {
	// Connect ends the former connection and opens a new one. The first step always does.
	// The settings of that connection follow. A zero value leaves the check's own setting.
	Connect     bool
	Port        uint16
	TLS         *bool
	SNI         string
	ProxyHeader *bool

	Send         string
	Confidential bool // Send contains a secret.
	Expect       Expect

	// HTTP only, as in Check.
	Method, Path, Host string
	Headers            []Header
}

// Pattern is a condition on the bytes of a response.
type Pattern struct {
	Text  string
	Regex bool // Text is a regular expression.
	Hex   bool // The regular expression is applied to the response in hexadecimal digits.
	Not   bool // The response must not match.
}

// Script is a program of one host that checks servers. The cluster's configuration has only its name, so who may change that cannot run programs of
// their choice.
type Script struct {
	Name string
	Pos  Pos
	Program
}

// Sentinels are the Redis Sentinels that a check asks for the primary. A server is healthy only
// while more than half of them name it.
type Sentinels struct {
	Addresses      []string // Each is an IP address or a DNS name, with a port.
	Name           string   // The Sentinels monitor the primary under this name.
	User, Password string
	TLS            *bool // If it is nil, the Sentinels use TLS when the check does.
}

// FailsWithin returns how long c may take to find that a server has failed.
func FailsWithin(c *Check) time.Duration { return time.Duration(c.Fall)*c.Interval + c.Timeout }
