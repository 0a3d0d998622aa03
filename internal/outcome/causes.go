package outcome

// Cause is why an attempt has ended as it has: the name of a plan.Failure, or one of the constants.
type Cause string

// These causes are no failures of the engine.
const (
	None            Cause = "none"
	Redirect        Cause = "redirect"
	RedirectLoop    Cause = "redirect_loop"
	NotFound        Cause = "not_found"
	Status4xx       Cause = "status_4xx"
	Status5xx       Cause = "status_5xx"
	CallFailed      Cause = "grpc_failed"
	CallRejected    Cause = "grpc_rejected"
	CallRefused     Cause = "grpc_refused" // It may be about one client's login or quota, or about all.
	Connected       Cause = "connected"    // A handshake of TCP or TLS has succeeded.
	AsConfigured    Cause = "as_configured"
	Banned          Cause = "banned" // Unlike "denied", it cannot come from a revision.
	Expected        Cause = "expected_error"
	Waiting         Cause = "waiting"
	GaveUp          Cause = "gave_up"
	Empty           Cause = "empty"
	NoData          Cause = "no_data"
	NoReply         Cause = "no_reply"
	ReplyMissing    Cause = "reply_missing"
	NotAccepted     Cause = "not_accepted"
	NotAcknowledged Cause = "not_acknowledged"
	NewlyRejected   Cause = "newly_rejected" // Only findings have it. The attempt counts as refused.
	Slow            Cause = "slow"           // Only findings have it. The attempt counts as served.
)

// Internal is the engine's failure for its own faults, such as a panic.
const Internal Cause = "internal"

// precedent is the earlier success that makes an attempt familiar.
type precedent uint8

const (
	noPrecedent precedent = iota // The class holds whatever was before.
	displacing                   // It takes the place of successes, see trend.go.
	samePath                     // The site has served this path; without a path, this client.
	lostPath                     // The site has served this path, and this server now serves it to no client.
)

// rule is a row of the table of outcomes.
//
// A rule of the class Failed has a precedent if a client can provoke it, as a scanner provokes a
// 500. A rule of another class has one if it is ambiguous: scanners end handshakes all day, but so
// do all clients when a certificate is wrong. A familiar attempt then counts as failed.
type rule struct {
	class     Class
	precedent precedent
	text      string // It completes "40 % ...".
}

// rules is the table. docs/reference/causes.md has the same rows, and a test compares the two.
var rules = map[Cause]rule{
	None:      {Served, noPrecedent, "were served"},
	Redirect:  {Served, noPrecedent, "were redirected"},
	Slow:      {Served, noPrecedent, "took much longer than usual"},
	Connected: {Pending, noPrecedent, "have completed a handshake"},

	"connect_refused":    {Failed, noPrecedent, "were refused by their server"},
	"connect_timeout":    {Failed, noPrecedent, "timed out connecting to their server (timeouts.connect)"},
	"connect_error":      {Failed, noPrecedent, "hit a connection or TLS error at their server"},
	"no_server":          {Failed, noPrecedent, "found no usable server"},
	"queue_timeout":      {Failed, noPrecedent, "timed out in the queue (queue.timeout)"},
	"queue_full":         {Failed, noPrecedent, "found the queue full"},
	"over_limit":         {Failed, noPrecedent, "found the backend at max_requests"},
	"circuit_open":       {Failed, noPrecedent, "were stopped by the circuit breaker"},
	"marked_down":        {Failed, noPrecedent, "were aborted because their server went down"},
	"out_of_descriptors": {Failed, noPrecedent, "ran out of file descriptors or ports"},
	"out_of_memory":      {Failed, noPrecedent, "were refused for lack of memory"},
	"handshake_refused":  {Failed, noPrecedent, "hit the limit of concurrent TLS handshakes"},
	"passwords_full":     {Failed, noPrecedent, "hit the limit of concurrent password checks"},
	"auth_service":       {Failed, noPrecedent, "got no response from the authentication service"},
	"stopped":            {Failed, noPrecedent, "were aborted because the node stopped"},
	"internal":           {Failed, noPrecedent, "hit an internal error"},
	NewlyRejected:        {Failed, noPrecedent, "have been rejected since a configuration change"},
	Status5xx:            {Failed, samePath, "got 5xx from their server"},
	CallFailed:           {Failed, samePath, "got a gRPC error from their server"},
	"server_closed":      {Failed, samePath, "were aborted by their server"},
	"server_malformed":   {Failed, samePath, "got a malformed response"},
	"response_timeout":   {Failed, samePath, "timed out waiting for a response (timeouts.response)"},
	"server_timeout":     {Failed, samePath, "were ended by skein after their server fell silent (timeouts.server)"},
	ReplyMissing:         {Failed, samePath, "got no reply to their datagram"},

	Waiting:                {Pending, lostPath, "had no response after 4 s"},
	GaveUp:                 {ClientFault, lostPath, "were abandoned by their clients before a response"},
	Status4xx:              {ClientFault, lostPath, "got 4xx from their server"},
	"needs_group_readable": {ClientFault, lostPath, "asked for a file that only its group may read"},
	NotFound:               {ClientFault, lostPath, "got 404 or 410 from their server"},
	CallRefused:            {ClientFault, lostPath, "were denied by their gRPC server"},
	"unauthorized":         {Refused, lostPath, "failed authentication"},
	RedirectLoop:           {Served, lostPath, "were caught in a redirect loop"},
	NoReply:                {Served, displacing, "sent data and got none"},
	NoData:                 {ClientFault, displacing, "were closed by their server without data"},
	NotAccepted:            {ClientFault, displacing, "did not complete the TCP handshake"},
	NotAcknowledged:        {ClientFault, samePath, "did not acknowledge their response"},
	"handshake_failed":     {ClientFault, displacing, "had no TLS version or cipher in common"},
	"handshake_timeout":    {ClientFault, displacing, "did not complete their TLS handshake in time (timeouts.handshake)"},
	"handshake_closed":     {ClientFault, displacing, "disconnected during the TLS handshake"},
	"client_alert":         {ClientFault, displacing, "rejected the TLS handshake or the certificate"},
	"no_certificate":       {ClientFault, displacing, "asked for a name without a certificate"},
	"proxy_header":         {ClientFault, displacing, "sent no valid PROXY header"},
	"client_malformed":     {ClientFault, displacing, "sent a malformed request"},
	"client_certificate":   {Refused, displacing, "presented no valid client certificate"},

	Empty:             {ClientFault, noPrecedent, "connected and sent nothing"},
	CallRejected:      {ClientFault, noPrecedent, "got a gRPC client error"},
	"client_closed":   {ClientFault, noPrecedent, "were cancelled by the client"},
	"headers_timeout": {ClientFault, noPrecedent, "sent no complete request in time (timeouts.headers)"},
	"client_timeout":  {ClientFault, noPrecedent, "stopped sending or reading (timeouts.client)"},
	"slow_request":    {ClientFault, noPrecedent, "sent more slowly than min_rate"},
	"slow_response":   {ClientFault, noPrecedent, "read more slowly than min_rate"},
	"misdirected":     {ClientFault, noPrecedent, "used the connection of another host"},
	"not_cached":      {ClientFault, noPrecedent, "wanted only a cached response"},

	AsConfigured:        {Refused, noPrecedent, "got the error of a route, or had no route"},
	Expected:            {Refused, noPrecedent, "got an error that a rule expects"},
	"denied":            {Refused, noPrecedent, "came from a denied address"},
	Banned:              {Refused, noPrecedent, "came from a banned address"},
	"rate_limit":        {Refused, noPrecedent, "exceeded a limit"},
	"connection_limit":  {Refused, noPrecedent, "had too many connections"},
	"body_too_large":    {Refused, noPrecedent, "exceeded max_body"},
	"no_route":          {Refused, noPrecedent, "asked for a TLS name without a route"},
	"dropped":           {Refused, noPrecedent, "were dropped by a route"},
	"delayed":           {Refused, noPrecedent, "were tarpitted by a route"},
	"ended_by_operator": {Refused, noPrecedent, "were closed by an operator"},
}

// rule returns the row of c. A cause without one counts as failed.
func (c Cause) rule() rule {
	if r, ok := rules[c]; ok {
		return r
	}
	return rule{Failed, noPrecedent, "failed by " + string(c)}
}

// Listed reports whether the table has a row for c.
func (c Cause) Listed() bool {
	_, ok := rules[c]
	return ok
}

// Text describes attempts with this cause, as the predicate of a sentence.
func (c Cause) Text() string { return c.rule().text }

// Class returns the class of an attempt with this cause.
func (c Cause) Class(familiar bool) Class { return c.rule().classOf(familiar) }

func (r rule) ambiguous() bool { return r.class != Failed && r.precedent != noPrecedent }

func (r rule) classOf(familiar bool) Class {
	if familiar && r.ambiguous() && r.class != Pending {
		return Failed
	}
	return r.class
}

// OfStatus returns the cause of a complete response. own reports that no server has sent it.
func OfStatus(status int, own bool) Cause {
	switch {
	case status < 300, status == 304:
		return None
	case status < 400:
		return Redirect
	case own:
		return AsConfigured
	case status == 404, status == 410:
		return NotFound
	case status < 500, status == 501, status == 505: // These two reject a method and a version.
		return Status4xx
	}
	return Status5xx
}

// callStatuses are the status codes of gRPC. Those blame the server that google/rpc/code.proto maps
// to 5xx.
var callStatuses = [...]struct {
	name  string
	cause Cause
}{
	{"OK", None}, {"CANCELLED", CallRejected}, {"UNKNOWN", CallFailed},
	{"INVALID_ARGUMENT", CallRejected}, {"DEADLINE_EXCEEDED", CallFailed},
	{"NOT_FOUND", CallRejected}, {"ALREADY_EXISTS", CallRejected},
	{"PERMISSION_DENIED", CallRefused}, {"RESOURCE_EXHAUSTED", CallRefused},
	{"FAILED_PRECONDITION", CallRejected}, {"ABORTED", CallRejected},
	{"OUT_OF_RANGE", CallRejected}, {"UNIMPLEMENTED", CallFailed}, {"INTERNAL", CallFailed},
	{"UNAVAILABLE", CallFailed}, {"DATA_LOSS", CallFailed}, {"UNAUTHENTICATED", CallRefused},
}

// OfCall returns the cause of a gRPC call, and the name of its status.
func OfCall(status int) (_ Cause, name string) {
	if status < 0 || status >= len(callStatuses) {
		return CallFailed, "UNKNOWN"
	}
	return callStatuses[status].cause, callStatuses[status].name
}

// IsTimeout reports whether lost packets on this host would explain c as well as a slow peer.
func (c Cause) IsTimeout() bool {
	switch c {
	case NotAccepted, NotAcknowledged, Waiting, GaveUp, "connect_timeout", "response_timeout", "server_timeout", "handshake_timeout":
		return true
	default:
		return false
	}
}

// lacksSite reports whether c is what the clients of a removed site meet, with or without TLS.
func (c Cause) lacksSite() bool { return c == NewlyRejected || c == "no_certificate" }

// IsLocal reports whether the node has ended the attempt, so that its server is not at fault.
func (c Cause) IsLocal() bool {
	switch c {
	case "out_of_descriptors", "out_of_memory", "passwords_full", "auth_service", "stopped", "internal", NewlyRejected:
		return true
	default:
		return c.rule().class == Refused
	}
}

// ToHTTPS is the redirect to HTTPS of a client without a proxy, which cannot lead back to itself.
// Judge.Step makes it a Redirect after it has looked for loops.
const ToHTTPS Cause = "to_https"
