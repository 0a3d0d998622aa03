package jwt

import (
	"fmt"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/internal/auth"
	"github.com/skeinlb/skein/internal/proto/h1"
	"github.com/skeinlb/skein/internal/testkit/race"
)

func TestTokensOfTwoIssuersInTheirPlaces(t *testing.T) {
	staff, first := newIssuer(config.Pair{Name: "scope", Value: "read write"})
	partners, second := newIssuer()
	second.config.Issuer, second.config.Audiences = "https://partners.test", nil
	second.config.Header, second.config.Cookie = "x-assertion", "a_t"
	choice := &Choice{Verifiers: []*Verifier{first, second}}
	bob := partners.token(t, "one", claims{"iss": second.config.Issuer, "aud": nil, "sub": "bob"})
	forged := partners.token(t, "one", claims{"scope": "read write"})
	for _, c := range []struct{ name, headers, want string }{
		{"both scopes", "Authorization: Bearer " + staff.token(t, "one", claims{"scope": "write x read"}), "ann"},
		{"one scope", "Authorization: Bearer " + staff.token(t, "one", claims{"scope": "read"}), "403"},
		{"a header", "X-Assertion: " + bob, "bob"},
		{"a cookie", "Cookie: a=1; a_t=" + bob, "bob"},
		{"the wrong place", "Authorization: Bearer " + bob, "401"},
		{"two headers", "X-Assertion: " + bob + "\r\nX-Assertion: x", "401"},
		{"two cookies", "Cookie: a_t=" + bob + "\r\nCookie: a_t =x", "401"},
		{"two spellings of a header", "X-Assertion: " + bob + "\r\nX_Assertion: x", "401"},
		{"two spellings of a cookie", "Cookie: a.t=x; a_t=" + bob, "401"},
		{"a similar cookie", "Cookie: a-t=x; a_t=" + bob, "bob"},
		{"the other issuer's key", "Authorization: Bearer " + forged + "\r\nCookie: a_t=" + bob, "401"},
		{"an audience", "Cookie: a_t=" + partners.token(t, "one", claims{"iss": second.config.Issuer}), "401"},
	} {
		r := &auth.Request{Head: new(h1.Request)}
		r.Head.Parse([]byte("GET / HTTP/1.1\r\nHost: a\r\n"+c.headers+"\r\n\r\n"), h1.Limits{})
		result := choice.Judge(r)
		if check := result.Pending; check != nil {
			check.Run(t.Context())
			result = check.Result()
		}
		got := fmt.Sprint(result.Status)
		if result.Status == 0 {
			got = string(choice.AppendClaim(nil, 0, r.Head, ""))
			if n := testing.AllocsPerRun(5, func() { choice.Judge(r) }); n > 0 && !race.Enabled {
				t.Errorf("%s: %v allocations", c.name, n)
			}
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
