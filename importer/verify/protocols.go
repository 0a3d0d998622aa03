package verify

import (
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/standin"
)

// This file has as much of each protocol as the checks of both programs need from a server.

// otherStatuses are sent in turn by an HTTP server in another role, after each wrong body.
var otherStatuses = []int{503, 404, 302, 201}

// expected returns the texts that a check looks for. The response to QUIT says nothing of health.
func expected(c standin.Check) (all []*standin.Expected) {
	for _, step := range c.Steps {
		for i := range step.Expect {
			if c.Protocol != "redis" || !strings.EqualFold(strings.TrimSpace(step.Send), "QUIT") {
				all = append(all, &step.Expect[i])
			}
		}
	}
	return all
}

func otherRoles(c standin.Check) int {
	switch c.Protocol {
	case "":
		return 0
	case "http":
		return len(expected(c)) + len(otherStatuses)
	}
	return max(len(expected(c)), 1)
}

// describe returns a state in words.
func describe(c standin.Check, s State) string {
	texts, role := expected(c), int(s-OtherRole)
	switch {
	case s < OtherRole:
		return []string{"is back", "is down", "is slow", "hangs"}[s]
	case role < len(texts) && texts[role].Absent:
		return fmt.Sprintf("responds with %q", texts[role].Text)
	case role < len(texts):
		return fmt.Sprintf("responds without %q", texts[role].Text)
	case c.Protocol == "http":
		return fmt.Sprint("responds with ", otherStatuses[role-len(texts)])
	}
	return "responds with an error"
}

// response returns the text for a step, and whether the state makes it a wrong one.
func (x *exchange) response(step standin.Step) (text string, wrong bool) {
	texts, role := expected(x.server.pool.Check), int(x.state-OtherRole)
	for i, e := range step.Expect {
		broken := role >= 0 && role < len(texts) && texts[role] == &step.Expect[i]
		if wrong = wrong || broken; broken == e.Absent {
			text += e.Text
		}
	}
	if text == "" && len(step.Expect) > 0 {
		text = "- - - - - - - - - - - - - - - - - - - - - - - -\r\n"
	}
	return text, wrong
}

// steps returns those of the dialogue that belong to this connection.
func (x *exchange) steps() []standin.Step {
	all := x.server.pool.Check.Steps
	named := slices.ContainsFunc(all, func(s standin.Step) bool { return s.Port == x.port })
	return slices.DeleteFunc(slices.Clone(all), func(s standin.Step) bool {
		return named && s.Port != x.port || !named && s.Port != 0 || s.Send == "" && s.Expect == nil
	})
}

func (x *exchange) either(good, bad string) string {
	if x.state >= OtherRole {
		return bad
	}
	return good
}

// greeting returns what the server sends first, if it speaks first.
func (x *exchange) greeting() string {
	switch x.server.pool.Check.Protocol {
	case "smtp":
		return x.either("220 mail.example\r\n", "421 closing\r\n")
	case "mysql":
		return mysqlPackets(0, x.either("\x0a8.0.0\x00\x01\x00\x00\x0012345678\x00\x01\x82\x21\x02\x00\x08\x00\x15"+
			strings.Repeat("\x00", 10)+"123456789012\x00mysql_native_password\x00",
			"\xff\x69\x04Host is blocked")) // A writer that is only full stays up on purpose.
	case "text":
		if steps := x.steps(); len(steps) > 0 && steps[0].Send == "" {
			text, _ := x.response(steps[0])
			return text
		}
	}
	return ""
}

func (x *exchange) serveCheck() {
	switch x.server.pool.Check.Protocol {
	case "http":
		x.serveHTTP()
	case "redis":
		x.serveRedis()
		return
	case "smtp":
		x.serveSMTP()
	case "mysql":
		x.serveMySQL()
		return
	case "postgres":
		x.servePostgres()
	case "ldap":
		x.note("bind")
		x.reply("\x30\x0c\x02\x01\x01\x61\x07\x0a\x01" + x.either("\x00", "\x34") + "\x04\x00\x04\x00")
	default:
		if !x.serveText() {
			return
		}
	}
	io.Copy(io.Discard, x.in)
}

func (x *exchange) serveHTTP() {
	q, err := http.ReadRequest(x.in)
	if err != nil {
		return
	}
	var fields []string
	if _, err := netip.ParseAddrPort(q.Host); err != nil && q.Host != "" { // skein has to name a host.
		fields = append(fields, " Host="+q.Host)
	}
	for k, v := range q.Header {
		if k != "Connection" && k != "Content-Length" && v[0] != "skein-check" {
			fields = append(fields, fmt.Sprintf(" %s=%s", k, strings.Join(v, ",")))
		}
	}
	slices.Sort(fields)
	sent, _ := io.ReadAll(q.Body)
	x.note(fmt.Sprintf("%s %s%s %s", q.Method, q.RequestURI, strings.Join(fields, ""), sent))
	c := x.server.pool.Check
	body, _ := x.response(c.Steps[0])
	if i := int(x.state-OtherRole) - len(expected(c)); i >= 0 {
		c.Status = otherStatuses[i]
	}
	head := fmt.Sprintf("HTTP/1.1 %d X\r\nConnection: close\r\nContent-Length: %d\r\n\r\n", c.Status, len(body))
	if q.Method == http.MethodHead {
		body = ""
	}
	x.reply(head + body)
}

// serveText follows a dialogue, and reports whether it has reached its end.
func (x *exchange) serveText() bool {
	steps := x.steps()
	for len(steps) > 0 && steps[len(steps)-1].Expect == nil { // A reset may overtake these.
		steps = steps[:len(steps)-1]
	}
	for _, step := range steps {
		if step.Send == "" {
			continue
		}
		if !x.begins(step.Send) {
			if other, _ := x.in.Peek(x.in.Buffered()); len(other) > 0 {
				x.note(strconv.Quote(string(other)))
			}
			return false
		}
		x.in.Discard(len(step.Send))
		x.note(strconv.Quote(step.Send))
		text, wrong := x.response(step)
		if x.reply(text); wrong {
			return false
		}
	}
	return true
}

// readRedis reads a command as a line or as an array, and returns its words.
func readRedis(r interface{ ReadString(byte) (string, error) }) (words []string, err error) {
	line, err := r.ReadString('\n')
	n, notArray := strconv.Atoi(strings.TrimSpace(strings.TrimPrefix(line, "*")))
	if err != nil || notArray != nil {
		return strings.Fields(line), err
	}
	for i := 0; i < 2*n && err == nil; i++ {
		if line, err = r.ReadString('\n'); i%2 == 1 {
			words = append(words, strings.TrimSpace(line))
		}
	}
	return words, err
}

// serveRedis responds to the commands of the original, and to those that ask the same.
func (x *exchange) serveRedis() {
	for {
		words, err := readRedis(x.in)
		if err != nil || len(words) == 0 {
			return
		}
		command := strings.ToUpper(words[0])
		text, wrong, known := "", false, false
		for _, step := range x.steps() {
			own := append(strings.Fields(step.Send), "")
			if strings.EqualFold(own[0], command) && slices.Equal(own[1:len(own)-1], words[1:]) ||
				command == "ROLE" && strings.EqualFold(own[0], "INFO") {
				text, wrong = x.response(step)
				known = true
			}
		}
		switch {
		case command == "PING":
			text, wrong = "+PONG\r\n", wrong || x.state >= OtherRole && expected(x.server.pool.Check) == nil
		case command == "QUIT":
			x.reply("+OK\r\n")
			continue
		case command == "INFO" && strings.Contains(text, "role:"), command == "ROLE" && strings.Contains(text, "role:"):
			x.note("its role")
			if _, role, _ := strings.Cut(text, "role:"); command == "ROLE" {
				text = fmt.Sprintf("*1\r\n$%d\r\n%s\r\n", len(role), role)
			}
		case command == "AUTH":
			x.note(fmt.Sprint("AUTH with ", len(words)-1, " words, accepted: ", known))
			text, wrong = "+OK\r\n", wrong || !known
		default:
			x.note(strings.Join(words, " "))
		}
		if wrong && command != "INFO" {
			text = "-ERR it cannot do that now, in the role that it has\r\n"
		}
		if x.reply(text); wrong {
			return
		}
	}
}

func (x *exchange) serveSMTP() {
	for {
		line, err := x.in.ReadString('\n')
		if err != nil {
			return
		}
		if strings.HasPrefix(line, "QUIT") {
			x.reply("221 bye\r\n")
			return
		}
		x.note("hello")
		x.reply("250 mail.example\r\n")
	}
}

func mysqlPackets(sequence byte, payloads ...string) (text string) {
	for i, p := range payloads {
		text += string([]byte{byte(len(p)), 0, 0, sequence + byte(i)}) + p
	}
	return text
}

// serveMySQL admits every user, and responds to every query with two columns and no row.
func (x *exchange) serveMySQL() {
	const (
		ok, end = "\x00\x00\x00\x02\x00\x00\x00", "\xfe\x00\x00\x02\x00"
		column  = "\x03def\x00\x00\x00\x01a\x01a\x0c\x21\x00\x10\x00\x00\x00\xfd\x00\x00\x00\x00\x00"
		query   = 3
	)
	for {
		var head [4]byte
		if _, err := io.ReadFull(x.in, head[:]); err != nil {
			return
		}
		p := make([]byte, binary.LittleEndian.Uint16(head[:]))
		if _, err := io.ReadFull(x.in, p); err != nil || len(p) < 5 {
			return
		}
		if head[3] == 0 && p[0] == query {
			x.reply(mysqlPackets(1, "\x02", column, column, end, end))
			continue
		}
		if p[1]&2 != 0 && len(p) > 32 { // The login of protocol 4.1 has a longer head.
			p = p[27:]
		}
		if user, _, _ := strings.Cut(string(p[5:]), "\x00"); x.state < OtherRole {
			x.note("login of " + user)
			x.reply(mysqlPackets(2, ok))
		}
	}
}

// servePostgres declines TLS, and asks for a password or says that it is starting.
func (x *exchange) servePostgres() {
	var head [8]byte
	if _, err := io.ReadFull(x.in, head[:]); err != nil {
		return
	}
	size := binary.BigEndian.Uint16(head[2:])
	if size <= 8 {
		x.reply("N")
		x.servePostgres()
		return
	}
	p := make([]byte, size-8)
	if _, err := io.ReadFull(x.in, p); err != nil {
		return
	}
	x.note("login of " + valueAfter(strings.Split(string(p), "\x00"), "user"))
	x.reply(x.either("R\x00\x00\x00\x0c\x00\x00\x00\x05salt", "E\x00\x00\x00\x1dSFATAL\x00C57P03\x00Mstarting\x00\x00"))
}

func valueAfter(words []string, word string) string {
	if i := slices.Index(words, word); i >= 0 && i+1 < len(words) {
		return words[i+1]
	}
	return ""
}

// isFirst reports whether this is the first connection of a check, which alone is slow.
func (x *exchange) isFirst() bool {
	for _, s := range x.server.pool.Check.Steps {
		if s.Send != "" || s.Expect != nil {
			own := x.steps()
			return len(own) > 0 && own[0].Port == s.Port
		}
	}
	return true
}
