package notice

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"regexp"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/proto/outgoing"
)

// webTimeout is long, because a receiver that is slow to respond usually has the message already.
const webTimeout = time.Minute

// Web posts the Body of messages to an address, with these headers. Only an answer of 2xx counts.
func Web(address string, headers map[string]string) Way {
	client := outgoing.New(outgoing.Options{Timeout: webTimeout})
	return func(ctx context.Context, m Message) error {
		d := cmp.Or(m.delivery, newDelivery())
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
			WroteRequest: func(info httptrace.WroteRequestInfo) { d.unconfirmed.Store(info.Err == nil) },
		})
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(m.Body))
		if err != nil {
			return Final{errors.New("its URL is not valid")}
		}
		req.Header.Set("Content-Type", "application/json")
		req.Header.Set("User-Agent", "skein")
		for name, value := range headers {
			req.Header.Set(name, value)
		}
		res, err := client.Do(req)
		if err != nil {
			return fmt.Errorf("%s: %w", req.URL.Host, outgoing.Cause(err))
		}
		defer res.Body.Close()
		body, _ := io.ReadAll(io.LimitReader(res.Body, 64<<10)) // The status alone decides.
		code := res.StatusCode
		d.unconfirmed.Store(false)
		d.reply = fmt.Sprintf("%s returned %d %s", req.URL.Host, code, http.StatusText(code))
		if why := reasonOf(string(body), req, m.Body); why != "" {
			d.reply += ": " + why
		}
		if code/100 == 2 {
			return nil
		}
		err = errors.New(d.reply)
		if code/100 == 5 || code == http.StatusTooManyRequests || code == http.StatusRequestTimeout {
			return later{err, outgoing.Refusal(res).RetryAfter}
		}
		return Final{err}
	}
}

// maxReason is how many bytes of a response appear in an error.
const maxReason = 300

// These match what may be a credential: in a URL or a header, and among the prose of a body.
var (
	shortToken = regexp.MustCompile(`[\w-]{6,}`)
	longToken  = regexp.MustCompile(`[\w-]{16,}`)
)

// reasonOf returns a response's body for an error. Receivers may quote the request with its
// secrets.
func reasonOf(response string, req *http.Request, sent []byte) string {
	private := []string{req.URL.RequestURI(), req.URL.User.String()}
	for name, values := range req.Header {
		if name != "Content-Type" {
			private = append(private, values...)
		}
	}
	if len(req.URL.Path) > 1 {
		response = strings.ReplaceAll(response, req.URL.Path, "*")
	}
	secrets := append(longToken.FindAllString(string(sent), -1), shortToken.FindAllString(strings.Join(private, " "), -1)...)
	for _, secret := range secrets {
		response = strings.ReplaceAll(response, secret, "*")
	}
	return shorten(OneLine(response), maxReason)
}
