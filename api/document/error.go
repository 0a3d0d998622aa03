package document

import (
	"fmt"
	"net/http"

	"github.com/skeinlb/skein/config"
)

// Code names a kind of error in the API. It is stable, and the command line's exit codes are made
// from it.
type Code string

const (
	CodeBadRequest     Code = "bad_request"     // 400
	CodeInvalidConfig  Code = "invalid_config"  // 422, with diagnostics
	CodeBadCertificate Code = "bad_certificate" // 422
	CodeNotFound       Code = "not_found"       // 404
	CodeConflict       Code = "conflict"        // 409: it is not in a state that allows this
	CodeStaleRevision  Code = "stale_revision"  // 409: somebody else applied meanwhile
	CodeOutage         Code = "outage"          // 409: it would take a service down; force=true makes the change
	CodeUnauthorized   Code = "unauthorized"    // 401: nobody is logged in, or the password is wrong
	CodeDenied         Code = "denied"          // 403
	CodeTooMany        Code = "too_many"        // 429: try again after the time in Retry-After
	CodeNoQuorum       Code = "no_quorum"       // 503
	CodeUnknownOutcome Code = "unknown_outcome" // 504: it may or may not have happened
	CodeInternal       Code = "internal"        // 500
)

// Error is the body of every answer that is not a success.
type Error struct {
	Code        Code         `json:"code"`
	Message     string       `json:"message"`
	Hint        string       `json:"hint,omitempty"`
	Revision    uint64       `json:"revision,omitempty"` // stale_revision: the current one
	Role        string       `json:"role,omitempty"`     // denied: the least that is needed
	Diagnostics []Diagnostic `json:"diagnostics,omitempty"`
	Outages     []string     `json:"outages,omitempty"` // outage: what would stop working
	Effect      *Effect      `json:"effect,omitempty"`  // outage: what a strict change would do to recent traffic
	Forming     bool         `json:"forming,omitempty"` // no_quorum: the host waits to join or create its cluster
	Cause       string       `json:"cause,omitempty"`   // conflict: why no new process was started
}

// Errorf returns an Error with a formatted message. hint is the next step, and may be empty.
func Errorf(code Code, hint, format string, args ...any) *Error {
	return &Error{Code: code, Hint: hint, Message: fmt.Sprintf(format, args...)}
}

func (e *Error) Error() string { return e.Message }

// Status is the HTTP status that goes with e's code.
func (e *Error) Status() int {
	switch e.Code {
	case CodeBadRequest:
		return http.StatusBadRequest
	case CodeInvalidConfig, CodeBadCertificate:
		return http.StatusUnprocessableEntity
	case CodeNotFound:
		return http.StatusNotFound
	case CodeConflict, CodeStaleRevision, CodeOutage:
		return http.StatusConflict
	case CodeUnauthorized:
		return http.StatusUnauthorized
	case CodeDenied:
		return http.StatusForbidden
	case CodeTooMany:
		return http.StatusTooManyRequests
	case CodeNoQuorum:
		return http.StatusServiceUnavailable
	case CodeUnknownOutcome:
		return http.StatusGatewayTimeout
	}
	return http.StatusInternalServerError
}

// Diagnostic is one mistake in a configuration, with its place.
type Diagnostic struct {
	Severity string `json:"severity"` // "error" or "warning"
	File     string `json:"file"`
	Line     int    `json:"line"`
	Column   int    `json:"column"`
	Width    int    `json:"width,omitempty"`
	Summary  string `json:"summary"`
	Hint     string `json:"hint,omitempty"`
	Source   string `json:"source,omitempty"` // the line
}

// Diagnostics are the findings of package config as documents.
func Diagnostics(found config.Diagnostics) []Diagnostic {
	out := []Diagnostic{}
	for _, d := range found {
		out = append(out, Diagnostic{
			Severity: d.Severity.String(), File: d.Pos.File, Line: d.Pos.Line, Column: d.Pos.Column,
			Width: d.Width, Summary: d.Summary, Hint: d.Hint, Source: d.Line,
		})
	}
	return out
}
