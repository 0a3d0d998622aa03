package notice

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/internal/lab"
)

// What can't be told is tried again in order, and given up in the end; what would never work is given up at once.
func TestMessagesAreTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var said []string
		begin := time.Now()
		s := NewSender(func(_ context.Context, m Message) error {
			said = append(said, fmt.Sprintf("%s at %v", m.Text, time.Since(begin)))
			switch {
			case m.Text == "refused":
				return Final{errors.New("400")}
			case m.Text == "late" && time.Since(begin) < 6*time.Second, m.Text == "never":
				return errors.New("503")
			}
			return nil
		}, slog.New(slog.DiscardHandler))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		for _, text := range []string{"late", "refused", "good"} {
			s.Send(Message{Text: text})
		}
		go s.Run(ctx)
		time.Sleep(2 * time.Second)
		if why := s.Trouble(); why != "503" {
			t.Errorf("while it is tried again, the trouble is %q", why)
		}
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if want := []string{"late at 0s", "late at 1s", "late at 6s", "refused at 6s", "good at 6s"}; !slices.Equal(said, want) || s.Trouble() != "" {
			t.Errorf("told %v, trouble %q; want %v", said, s.Trouble(), want)
		}
		said = nil
		s.Send(Message{Text: "never"})
		time.Sleep(time.Hour)
		synctest.Wait()
		if len(said) != 1+len(pauses) || s.Trouble() == "" {
			t.Errorf("%d attempts, trouble %q", len(said), s.Trouble())
		}
		cancel()
		synctest.Wait()
		for range 2 * waitingMost { // nobody takes them, and nobody waits
			s.Send(Message{Text: "more"})
		}
	})
}

func TestAPost(t *testing.T) {
	var got string
	status := http.StatusNoContent
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got = fmt.Sprintf("%s %s %s %s %s", r.Method, r.URL.Path, r.Header.Get("Content-Type"), r.Header.Get("Authorization"), body)
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(status)
	}))
	defer server.Close()
	way := Web(server.URL+"/secret", map[string]string{"authorization": "Bearer x"})
	if err := way(t.Context(), Message{Body: []byte(`{"a":1}`)}); err != nil || got != `POST /secret application/json Bearer x {"a":1}` {
		t.Errorf("%v, the server got %q", err, got)
	}
	for code, final := range map[int]bool{400: true, 302: true, 307: true, 404: true, 429: false, 500: false} {
		status = code
		err := way(t.Context(), Message{})
		if err == nil || errors.As(err, &Final{}) != final || strings.Contains(err.Error(), "secret") || strings.Contains(got, "elsewhere") != (code == 307) {
			t.Errorf("%d: %v, final %v; want %v, and no secret", code, err, errors.As(err, &Final{}), final)
		}
	}
	closed, err := lab.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	way = Web(fmt.Sprintf("http://127.0.0.1:%d/secret", closed), nil)
	if err := way(t.Context(), Message{}); err == nil || strings.Contains(err.Error(), "secret") || errors.As(err, &Final{}) {
		t.Errorf("nobody there: %v; want another attempt, and no secret", err)
	}
}

func TestAMail(t *testing.T) {
	l, err := lab.ListenLoopback()
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	heard := make(chan string, 1)
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		all := ""
		fmt.Fprint(conn, "220 mail\r\n")
		for in, letter := bufio.NewScanner(conn), false; in.Scan(); {
			line := in.Text()
			all += line + "\n"
			switch {
			case letter && line != ".":
			case line == "DATA":
				letter = true
				fmt.Fprint(conn, "354 go on\r\n")
			default:
				letter = false
				fmt.Fprint(conn, "250 ok\r\n")
			}
			if line == "QUIT" {
				break
			}
		}
		heard <- all
	}()
	way := Mail(Relay{Address: l.Addr().String()}, "skein@lb1", []string{"a@example.com", "b@example.com"})
	if err := way(t.Context(), Message{Text: "vip public moved\nBcc: c@example.com"}); err != nil && !strings.Contains(err.Error(), "250") {
		t.Error(err)
	}
	got := <-heard
	for _, want := range []string{"MAIL FROM:<skein@lb1", "RCPT TO:<a@example.com>", "RCPT TO:<b@example.com>", "\nSubject: skein: vip public moved Bcc: c@example.com\n", "\n\nvip public moved\nBcc: c@example.com\n"} {
		if !strings.Contains(got, want) {
			t.Errorf("the server did not hear %q:\n%s", want, got)
		}
	}
	l.Close()
	if err := way(t.Context(), Message{}); err == nil || !strings.Contains(err.Error(), "mail server 127.0.0.1:") {
		t.Errorf("nobody there: %v", err)
	}
}
