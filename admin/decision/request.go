package decision

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/skeinlb/skein/internal/config"
)

// DefaultClient is the client's address if the user gives none.
const DefaultClient = "198.51.100.1"

// InputError is a mistake in what a user has typed.
type InputError struct{ Message, Hint string }

func (e *InputError) Error() string { return e.Message }

// NewRequest reads a request as a user types it. A header is "Name: value".
func NewRequest(text, method, client, frontend string, headers []string) (*Request, *InputError) {
	if scheme, _, has := strings.Cut(text, "://"); !has || strings.ContainsAny(scheme, "/?#") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return nil, &InputError{fmt.Sprintf("%q is not a URL", text), "write it as a browser shows it: https://www.example.com/cart"}
	}
	if host := u.Hostname(); !config.Ascii(host) { // Clients send such a name in the form xn--.
		u.Host = config.AsciiHost(host) + strings.TrimPrefix(u.Host, host)
	}
	r := &Request{Method: strings.ToUpper(method), URL: u, Header: http.Header{}, Frontend: frontend}
	if r.Client, err = netip.ParseAddr(client); err != nil {
		return nil, &InputError{Message: fmt.Sprintf("%q is not an address", client)}
	}
	for _, h := range headers {
		name, value, ok := strings.Cut(h, ":")
		if !ok {
			return nil, &InputError{fmt.Sprintf("%q is not a header", h), `write it as in "X-Canary: 1"`}
		}
		r.Header.Add(strings.TrimSpace(name), strings.TrimSpace(value))
	}
	return r, nil
}
