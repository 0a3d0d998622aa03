package config

import "time"

// NotifyBody is the template for the body of a webhook's requests.
type NotifyBody struct {
	parts  []string // text, the name of a value, text, ...
	escape func(string) string
}

// Render returns the body with these values, each escaped for the body's Content-Type.
func (b *NotifyBody) Render(values map[string]string) []byte {
	var out []byte
	for i, part := range b.parts {
		if i%2 == 1 {
			part = b.escape(values[part])
		}
		out = append(out, part...)
	}
	return out
}

// NewNotifyBody returns a body of parts: text, the name of a value, text, and so on.
func NewNotifyBody(parts []string, escape func(string) string) *NotifyBody {
	return &NotifyBody{parts: parts, escape: escape}
}

// Notify is where the node that leads tells what happens in the cluster.
type Notify struct {
	Name    string
	Pos     Pos
	On      []string          // kinds of events; none: all but incident
	URL     string            // "": by mail
	Headers map[string]string // of the requests
	Body    *NotifyBody       // of the requests; nil: the event as JSON
	Mail    []string          // addresses
	From    string            // the sender's
	SMTP    string            // host:port of the mail server
	Repeat  time.Duration     // how often the start of an open incident is sent again; 0: never

	SkipVerify bool // smtp_verify = false: STARTTLS accepts any certificate
}

// EventKinds are the kinds of events that can be told elsewhere, as the API names them.
var EventKinds = []string{"vip", "node", "server", "configuration", "certificate", "list", "map", "split", "secret", "user", "cluster", "alarm", "incident"}
