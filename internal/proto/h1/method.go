package h1

// Idempotent reports whether a request may be sent twice to the same effect: by RFC 9110 9.2.2, and the registry of methods of the IANA.
func Idempotent(method []byte) bool {
	switch string(method) {
	case "GET", "HEAD", "PUT", "DELETE", "OPTIONS", "TRACE",
		"QUERY", "SEARCH", "REPORT", "PROPFIND", "PROPPATCH", "MKCOL", "COPY", "MOVE", "UNLOCK", "ACL", "LINK", "UNLINK", "BIND", "REBIND", "UNBIND",
		"MKCALENDAR", "MKACTIVITY", "MKWORKSPACE", "MKREDIRECTREF", "UPDATEREDIRECTREF", "ORDERPATCH", "CHECKIN", "CHECKOUT", "UNCHECKOUT",
		"BASELINE-CONTROL", "VERSION-CONTROL", "LABEL", "MERGE", "UPDATE":
		return true
	}
	return false
}
