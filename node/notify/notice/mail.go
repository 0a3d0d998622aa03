package notice

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/smtp"
	"net/textproto"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/internal/proto/outgoing"
)

// Relay is a mail server.
type Relay struct {
	Address    string // host:port
	SkipVerify bool   // STARTTLS accepts any certificate (RFC 7435).
}

// Mail sends the Text of messages to people by a mail server. A server that offers
// encryption gets it, unless it is this host's own. A refused recipient does not keep the mail from
// the others, and a further attempt is only for those who were deferred.
func Mail(server Relay, from string, to []string) Way {
	return func(ctx context.Context, m Message) error {
		d := cmp.Or(m.delivery, newDelivery())
		err := d.attempt(ctx, server, from, to, m.Text)
		if err == nil && len(d.refusals) == 0 {
			return nil
		}
		reasons := slices.Clone(d.refusals)
		if err != nil {
			reasons = append(reasons, err.Error())
		}
		all := fmt.Errorf("mail server %s: %s", server.Address, strings.Join(reasons, "; "))
		if err == nil || permanent(err) {
			return Final{all}
		}
		return all
	}
}

// delivery is what the attempts to send one message have in common.
type delivery struct {
	id       string
	began    time.Time
	settled  map[string]bool // recipients who have the mail, or were refused for good
	refusals []string

	// These are of the last attempt. See Result.
	unconfirmed atomic.Bool
	reply       string
}

func newDelivery() *delivery {
	return &delivery{id: rand.Text(), began: time.Now(), settled: map[string]bool{}}
}

// permanent reports whether err is a reply that is not to be retried (RFC 5321, 4.2.1).
func permanent(err error) bool {
	var reply *textproto.Error
	return errors.As(err, &reply) && reply.Code/100 == 5
}

// withLoginAdvice adds the next step to the reply of a server that demands a login (RFC 4954, 6).
func withLoginAdvice(err error) error {
	const loginRequired = 530
	if reply, is := errors.AsType[*textproto.Error](err); is && reply.Code == loginRequired {
		return fmt.Errorf("%w; skein does not log in, so relay through a local mail server", err)
	}
	return err
}

// The waits for replies are those of RFC 5321, 4.5.3.2. A server may scan a mail before it confirms
// it, and a sender that gives up then makes a copy with each attempt.
const (
	connectTimeout = 10 * time.Second
	commandTimeout = 5 * time.Minute
	confirmTimeout = 10 * time.Minute
	quitTimeout    = 2 * time.Second
)

// timedConn gives the server a time for each reply, counted from the last write.
type timedConn struct {
	net.Conn
	timeout time.Duration
}

func (c *timedConn) Write(b []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

func (d *delivery) attempt(ctx context.Context, server Relay, from string, to []string, text string) error {
	domain := hostDomainName(ctx)
	conn, err := (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, "tcp", server.Address)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(commandTimeout)); err != nil {
		return err
	}
	timed := &timedConn{conn, commandTimeout}
	c, err := greet(timed, server, domain)
	if err != nil {
		return err
	}
	err = d.transact(c, timed, qualified(from, domain), to, text)
	timed.timeout = quitTimeout
	_ = c.Quit() // The mail is delivered before, whatever the server replies to this.
	return err
}

// transact sends the mail to the recipients who still lack it.
func (d *delivery) transact(c *smtp.Client, conn *timedConn, from string, to []string, text string) error {
	if err := c.Mail(from); err != nil {
		return withLoginAdvice(err)
	}
	var accepted []string
	var deferred error
	for _, a := range to {
		if d.settled[a] {
			continue
		}
		switch err := withLoginAdvice(c.Rcpt(a)); {
		case err == nil:
			accepted = append(accepted, a)
		case permanent(err):
			d.settled[a], d.refusals = true, append(d.refusals, a+": "+err.Error())
		default:
			deferred = fmt.Errorf("%s: %w", a, err)
		}
	}
	if len(accepted) == 0 {
		return deferred
	}
	if err := d.sendData(c.Text, conn, d.letter(from, to, text)); err != nil {
		return err
	}
	for _, a := range accepted {
		d.settled[a] = true
	}
	return deferred
}

// sendData does without smtp.Client.Data, which drops the reply with the server's ID of the mail.
func (d *delivery) sendData(c *textproto.Conn, conn *timedConn, letter []byte) error {
	if err := c.PrintfLine("DATA"); err != nil {
		return err
	}
	if _, _, err := c.ReadResponse(354); err != nil {
		return err
	}
	conn.timeout = confirmTimeout
	w := c.DotWriter()
	_, err := w.Write(letter)
	if err = cmp.Or(err, w.Close()); err != nil {
		return err
	}
	code, reply, err := c.ReadResponse(250)
	d.unconfirmed.Store(code == 0)
	d.reply = fmt.Sprint(code, " ", reply)
	return err
}

// greet begins a session. Servers refuse a client that calls itself "localhost", so a host without
// a domain name gives its address (RFC 5321, 4.1.4).
func greet(conn net.Conn, server Relay, name string) (*smtp.Client, error) {
	host, _, err := net.SplitHostPort(server.Address)
	if err != nil {
		return nil, err
	}
	c, err := smtp.NewClient(conn, host)
	if err != nil {
		return nil, err
	}
	local := conn.LocalAddr().(*net.TCPAddr).IP
	literal := "[" + local.String() + "]"
	if local.To4() == nil {
		literal = "[IPv6:" + local.String() + "]"
	}
	if err := c.Hello(cmp.Or(name, literal)); err != nil {
		return nil, err
	}
	if offered, _ := c.Extension("STARTTLS"); offered && !conn.RemoteAddr().(*net.TCPAddr).IP.IsLoopback() {
		err = c.StartTLS(&tls.Config{ServerName: host, RootCAs: outgoing.HostRoots(), InsecureSkipVerify: server.SkipVerify})
	}
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
		err = fmt.Errorf("%w; to encrypt without verifying, set smtp_verify = false in the notify block", err)
	}
	return c, err
}

// hostDomainName returns the full name of this host, as `hostname -f` does, or "" if it has none.
func hostDomainName(ctx context.Context) string {
	name, _ := os.Hostname()
	if !strings.Contains(name, ".") {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		full, _ := net.DefaultResolver.LookupCNAME(ctx, name)
		name = strings.TrimSuffix(full, ".")
	}
	if !strings.Contains(name, ".") || strings.HasSuffix(name, ".localdomain") {
		return ""
	}
	return name
}

// qualified completes an address such as skein@lb1 with the domain of the host's full name.
func qualified(address, hostName string) string {
	_, at, _ := strings.Cut(address, "@")
	if _, domain, ok := strings.Cut(hostName, "."); ok && !strings.Contains(at, ".") && at != "localhost" {
		return address + "." + domain
	}
	return address
}

// subjectMost is how much of a text stands in the subject, in characters.
const subjectMost = 120

// subjectOf returns a text as one line. A long one ends after a whole word, and shows that it is cut.
func subjectOf(text string) string {
	line := []rune(strings.Join(strings.Fields(text), " "))
	if len(line) <= subjectMost {
		return string(line)
	}
	subject := string(line[:subjectMost])
	if end := strings.LastIndexByte(subject, ' '); end > 0 {
		subject = subject[:end]
	}
	return subject + " ..."
}

// letter returns a mail of short lines in ASCII, with the fields that RFC 5322 and large providers
// require. The text cannot add lines to its head.
func (d *delivery) letter(from string, to []string, text string) []byte {
	encoded := mime.QEncoding.Encode("utf-8", "skein: "+subjectOf(text))
	_, domain, _ := strings.Cut(from, "@")
	var b bytes.Buffer
	for _, field := range []string{
		"From: " + from,
		"To: " + strings.Join(to, ",\r\n "),
		"Subject: " + strings.ReplaceAll(encoded, "?= =?", "?=\r\n =?"),
		"Date: " + d.began.Format(time.RFC1123Z),
		"Message-ID: <" + d.id + "@" + domain + ">",
		"Auto-Submitted: auto-generated",
		"MIME-Version: 1.0",
		"Content-Type: text/plain; charset=utf-8",
		"Content-Transfer-Encoding: quoted-printable",
		"",
	} {
		b.WriteString(field + "\r\n")
	}
	body := quotedprintable.NewWriter(&b) // A buffer does not fail.
	_, _ = body.Write([]byte(text + "\n"))
	_ = body.Close()
	return b.Bytes()
}
