package redact

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// Text and Contains skip an expression if a cheap test shows that it cannot match.
func TestSkippingExpressionsChangesNoResult(t *testing.T) {
	pieces := []string{
		"skein_ci.", "SKEIN_CI.", "skein_ci.0123456789abcdef.", "0123456789ABCDEF.", "0123456789abcde.", "abc234",
		"ABCDEFGHIJKLM", "NOPQRSTUVWXYZ", "ABCDEFGHIJKLMNOPQRST234567", "skein1.", "AGE-SECRET-KEY-1",
		"-----BEGIN PRIVATE KEY-----", "-----END PRIVATE KEY-----", ":1700000000:", strings.Repeat("x-_", 15), " ", "\n", `"`,
	}
	random, withheld := rand.New(rand.NewPCG(1, 2)), 0
	for range 20_000 {
		var text strings.Builder
		for range 1 + random.IntN(5) {
			text.WriteString(pieces[random.IntN(len(pieces))])
		}
		s := text.String()
		want := others.ReplaceAllLiteralString(userToken.ReplaceAllString(s, "${1}"+Withheld), Withheld)
		if got := Contains(s); got != (want != s) {
			t.Fatalf("Contains(%q) = %v", s, got)
		}
		want = session.ReplaceAllString(bareSecret.ReplaceAllLiteralString(want, Withheld), "${1}"+Withheld)
		if got := Text(s); got != want {
			t.Fatalf("Text(%q) = %q, want %q", s, got, want)
		}
		if want != s {
			withheld++
		}
	}
	if withheld < 2000 {
		t.Errorf("only %d texts had a credential", withheld)
	}
}
