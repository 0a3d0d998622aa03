package h1

import (
	"bytes"
	"slices"
	"testing"
)

func isControl(c byte) bool { return c < 0x20 && c != '\t' || c == 0x7f }

// eachChange calls try with each prefix of text, and a copy that has any byte at any one place.
func eachChange(text string, try func(prefix string, changed []byte)) {
	for n := range len(text) + 1 {
		for at := range n {
			for c := range 256 {
				changed := []byte(text[:n])
				changed[at] = byte(c)
				try(text[:n], changed)
			}
		}
	}
}

func TestTheFirstControlIsFoundAtEveryPlace(t *testing.T) {
	eachChange("a\t \t!~\x80\xff 0123456789\r\nabcdefgh", func(_ string, b []byte) {
		want := slices.IndexFunc(append(b, 0), isControl)
		if got := nextControl(b, 0); got != want {
			t.Fatalf("%q: %d, want %d", b, got, want)
		}
	})
}

func TestOnlyTheCaseOfLettersIsIgnored(t *testing.T) {
	eachChange("az-`{@[2\xe1\xc1transfer-encoding", func(lower string, b []byte) {
		if got := equalFold(b, lower); got != equalFoldBytes(b, []byte(lower)) {
			t.Fatalf("%q and %q: %v", b, lower, got)
		}
	})
	if name := "transfer-encoding"; !equalFold(bytes.ToUpper([]byte(name)), name) || equalFold([]byte(name), name[:9]) {
		t.Error("capitals must match, and a prefix must not")
	}
}

func TestATokenEndsAtEveryPlace(t *testing.T) {
	eachChange("X-Amz_Content.Sha256~: abcdefgh", func(_ string, b []byte) {
		want := slices.IndexFunc(append(b, 0), func(c byte) bool { return class[c]&isToken == 0 })
		if got := tokenEnd(b, 0); got != want {
			t.Fatalf("%q: %d, want %d", b, got, want)
		}
	})
}
