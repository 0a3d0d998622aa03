package notice

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"mime/quotedprintable"
	"net"
	"net/http/httptest"
	"net/mail"
	"net/textproto"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// One recipient is unknown, and one is greylisted at the first attempt. The server hangs up at QUIT.
func TestEachRecipientGetsTheMailOnceWhateverHappensToTheOthers(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	var delivered, letters []string
	done := make(chan struct{})
	go func() {
		defer close(done)
		for attempt := range 2 {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			c := textproto.NewConn(conn)
			for reply := "220 mail"; c.PrintfLine("%s", reply) == nil; {
				line, err := c.ReadLine()
				switch reply = "250 ok"; {
				case err != nil, line == "QUIT":
					conn.Close()
				case line == "EHLO localhost", strings.Contains(line, "<gone@"):
					reply = "550 no"
				case strings.Contains(line, "<grey@") && attempt == 0:
					reply = "450 later"
				case strings.HasPrefix(line, "RCPT"):
					delivered = append(delivered, line[8:])
				case line == "DATA":
					c.PrintfLine("354 go on")
					text, _ := c.ReadDotBytes()
					letters = append(letters, string(text))
				}
			}
		}
	}()
	way := Mail(Relay{Address: l.Addr().String()}, "skein@example.com", []string{"gone@example.com", "grey@example.com", "ops@example.com"})
	m := Message{Text: strings.Repeat("überall ", 300), delivery: newDelivery()}
	for attempt, final := range []bool{false, true} {
		if err := way(t.Context(), m); err == nil || errors.As(err, &Final{}) != final || !strings.Contains(err.Error(), "gone@example.com: 550") {
			t.Fatalf("attempt %d: %v; want final: %v", attempt, err, final)
		}
	}
	<-done
	if !slices.Equal(delivered, []string{"<ops@example.com>", "<grey@example.com>"}) || len(letters) != 2 || letters[0] != letters[1] {
		t.Fatalf("delivered to %q: %q", delivered, letters)
	}
	for line := range strings.Lines(letters[0]) {
		if len(line) > 100 || strings.ContainsFunc(line, func(r rune) bool { return r > '~' }) {
			t.Errorf("this line is too long, or not ASCII: %q", line)
		}
	}
	letter, err := mail.ReadMessage(strings.NewReader(letters[0]))
	if err != nil {
		t.Fatal(err)
	}
	body, _ := io.ReadAll(quotedprintable.NewReader(letter.Body))
	if string(body) != m.Text+"\n" || !strings.HasSuffix(letter.Header.Get("Message-ID"), "@example.com>") {
		t.Errorf("the mail is\n%s", letters[0])
	}
}

func TestASenderWithoutADomainGetsThatOfTheHost(t *testing.T) {
	for from, want := range map[string]string{"skein@lb1": "skein@lb1.example.com", "a@b.test": "a@b.test", "root@localhost": "root@localhost"} {
		if got := qualified(from, "host.example.com"); got != want {
			t.Errorf("%s: got %s, want %s", from, got, want)
		}
	}
}

func TestAMailServerHasTenMinutesToConfirm(t *testing.T) {
	for scan, want := range map[time.Duration]Result{
		9 * time.Minute:  {Accepted: true, Reply: "250 queued as 7"},
		11 * time.Minute: {Unconfirmed: true, Reason: "read pipe: i/o timeout"},
	} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			var server sync.WaitGroup
			server.Go(func() { // Its errors show at the client.
				c := textproto.NewConn(far)
				_, _ = c.ReadLine()
				_ = c.PrintfLine("354 go on")
				_, _ = c.ReadDotBytes()
				time.Sleep(scan)
				_ = c.PrintfLine("250 queued as 7")
			})
			got := new(Attempts).Try(t.Context(), func(_ context.Context, m Message) error {
				conn := &timedConn{near, commandTimeout}
				return errors.Join(m.delivery.sendData(textproto.NewConn(conn), conn, []byte("text")), near.Close())
			}, Message{})
			server.Wait()
			if got != want {
				t.Errorf("after %v: got %+v, want %+v", scan, got, want)
			}
		})
	}
}

// remoteConn seems to lead to another host.
type remoteConn struct{ net.Conn }

func (remoteConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)} }

func TestARelayWithItsOwnCertificateNeedsTheSetting(t *testing.T) {
	selfSigned := httptest.NewTLSServer(nil)
	defer selfSigned.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() { // The client reports what goes wrong.
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			c := textproto.NewConn(conn)
			for _, reply := range []string{"220 relay", "250-relay\r\n250 STARTTLS"} {
				_ = c.PrintfLine("%s", reply)
				_, _ = c.ReadLine()
			}
			_ = c.PrintfLine("220 go on")
			c = textproto.NewConn(tls.Server(conn, selfSigned.TLS))
			_, _ = c.ReadLine()
			_ = c.PrintfLine("250 relay")
			c.Close()
		}
	}()
	for _, skip := range []bool{false, true} {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		c, err := greet(remoteConn{conn}, Relay{"relay.test:25", skip}, "")
		conn.Close()
		if (err == nil) != skip || !skip && !strings.Contains(err.Error(), "smtp_verify = false") {
			t.Fatalf("with SkipVerify %v: %v", skip, err)
		}
		if session, _ := c.TLSConnectionState(); session.HandshakeComplete != skip {
			t.Errorf("with SkipVerify %v: encrypted is %v", skip, session.HandshakeComplete)
		}
	}
}

func TestALongSubjectEndsAfterAWord(t *testing.T) {
	fits := strings.Repeat("ä", subjectMost)
	for text, want := range map[string]string{fits: fits, fits + "b": fits + " ...", "is down: " + fits: "is down: ..."} {
		if got := subjectOf(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestADemandForALoginHasANextStep(t *testing.T) {
	for code, want := range map[int]bool{530: true, 550: false} {
		if err := withLoginAdvice(&textproto.Error{Code: code}); !permanent(err) || strings.Contains(err.Error(), "relay") != want {
			t.Errorf("%d: got %v", code, err)
		}
	}
}
