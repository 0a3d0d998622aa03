package notify

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/node/notify/incident"
	"github.com/skeinlb/skein/node/notify/notice"
)

const (
	// lateAfter is the age from which a message states its time, so that it is not taken for news.
	lateAfter = time.Minute

	// Alertmanager resolves an alert at ${ends_at}. An open one must outlast a cluster that is down.
	openFor, oneShotFor = 30 * 24 * time.Hour, 10 * time.Minute
)

// message is an event at the moment at which a node sends it.
type message struct {
	document.Event
	node string
	now  time.Time

	paired        bool // It is a start or an end.
	startSeverity document.Severity
}

func eventMessage(node string, e document.Event, now time.Time) message {
	return message{Event: e, node: node, now: now, paired: e.Kind == document.EventAlarm, startSeverity: e.Severity}
}

func incidentMessage(node string, d incident.Delivery, now time.Time) message {
	return message{Event: d.Event, node: node, now: now, paired: !d.OneShot(), startSeverity: d.StartSeverity()}
}

// text returns the event in one line, unescaped.
func (m message) text() string {
	text := m.What
	if m.By != "" {
		text += ", by " + m.By
	}
	if m.Why != "" {
		text += ": " + m.Why
	}
	if m.Kind == document.EventIncident && m.now.Sub(m.At) >= lateAfter {
		text += " (as of " + m.At.In(m.now.Location()).Format("Jan 2 15:04 MST") + ")"
	}
	return notice.OneLine(text)
}

// render returns what is sent. Chats show the field "text" of the default body.
func (m message) render(template *config.NotifyBody) notice.Message {
	if template != nil {
		return notice.Message{Text: m.text(), Body: template.Render(m.values())}
	}
	body, err := json.Marshal(struct {
		Text  string         `json:"text"`
		Node  string         `json:"node"`
		Event document.Event `json:"event"`
	}{notice.Plain(m.text()), m.node, m.Event})
	if err != nil {
		body = []byte("{}") // Only a year beyond 9999 fails.
	}
	return notice.Message{Text: m.text(), Body: body}
}

// values returns the variables of a template.
func (m message) values() map[string]string {
	key := m.ID
	if m.AlarmKey != "" { // Pagers limit its length, and the subject of an alarm may be long.
		key = fmt.Sprintf("%s-%.8x", m.Code, sha256.Sum256([]byte(m.AlarmKey)))
	}
	action, ends := "trigger", m.now.Add(oneShotFor)
	if m.paired && m.Severity == "" {
		action, ends = "resolve", m.At
	} else if m.paired {
		ends = m.now.Add(openFor)
	}
	values := map[string]string{
		"text": m.text(), "node": m.node, "id": m.ID, "kind": string(m.Kind), "name": m.Name, "code": m.Code,
		"what": m.What, "why": m.Why, "by": m.By, "from": m.From, "to": m.To, "action": action, "key": key,
		"at": m.At.UTC().Format(time.RFC3339), "ends_at": ends.UTC().Format(time.RFC3339),
		"severity": cmp.Or(string(m.Severity), "info"), "start_severity": cmp.Or(string(m.startSeverity), "info"),
	}
	for name, value := range values {
		values[name] = notice.Plain(value)
	}
	return values
}
