package plan

import (
	"fmt"
	"strings"
	"testing"
)

// Both backends use the same values, as most files of HAProxy do.
func TestServersHaveTheirWrittenCookieValues(t *testing.T) {
	text := ""
	for i, name := range []string{"a", "b"} {
		text += fmt.Sprintf(`frontend %q {
  bind = "127.0.0.1"
  http = 800%[2]d
  check "none" {}
  sticky "cookie" { name = "S" }
  server "plain" { address = "192.0.2.1%[2]d:80" }
  server "named" {
    address = "192.0.2.2%[2]d:80"
    cookie  = "two"
  }
}
`, name, i)
	}
	for _, b := range compile(t, text, nil).Backends {
		named := b.Servers[1]
		for value, want := range map[string]*Server{"two": named, "two|aBcDe": named, cookieValue(b.Name, "named"): named, "tw": nil, "": nil} {
			if got, _ := b.StickyCookie.Read(request(t, "GET a /", "Cookie: S="+value)); got != want {
				t.Errorf("backend %s, value %q: got %p, want %p", b.Name, value, got, want)
			}
		}
		if got := string(b.StickyCookie.Append(nil, ClientCookie{}, named)); !strings.HasPrefix(got, "S=two;") {
			t.Errorf("backend %s sets %q, want S=two", b.Name, got)
		}
	}
}

func TestACookieStaysValidWhenAnotherHostComesFirst(t *testing.T) {
	site := func(label string) *Backend {
		text := fmt.Sprintf("site %q {\n servers = [\"192.0.2.1:80\", \"192.0.2.2:80\"]\n sticky \"cookie\" {}\n}\n", label)
		return compile(t, text, nil).Backends[0]
	}
	before, after := site("http://shop.test"), site("http://www.shop.test, http://shop.test")
	for i, server := range before.Servers {
		cookie, _, _ := strings.Cut(string(before.StickyCookie.Append(nil, ClientCookie{}, server)), ";")
		if got, _ := after.StickyCookie.Read(request(t, "GET shop.test /", "Cookie: "+cookie)); got != after.Servers[i] {
			t.Errorf("%s leads to %v, want %s", cookie, got, server.Name)
		}
	}
}
