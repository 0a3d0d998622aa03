package plaintext

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
)

func TestOnlyAByteOrderMarkSelectsAnEncoding(t *testing.T) {
	for file, want := range map[string]string{
		"":                       "",
		"a":                      "a",
		"\uFEFFa\u00fc":          "a\u00fc",
		"\xff\xfea\x00\xfc\x00":  "a\u00fc",
		"\xfe\xff\x00a\x00\xfc":  "a\u00fc",
		"a\x00b\x00":             "a\x00b\x00",
		"gr\xfc\xdfe":            "gr\xfc\xdfe",
		"\uFEFFgr\xfc\xdfe":      "gr\xfc\xdfe",
		"\x30\x82\x01\x00 a DER": "\x30\x82\x01\x00 a DER",
	} {
		streamed, err := io.ReadAll(Reader(strings.NewReader(file)))
		if got := UTF8([]byte(file)); string(got) != want || string(streamed) != want || err != nil {
			t.Errorf("%q: got %q, and streamed %q, %v; want %q", file, got, streamed, err, want)
		}
	}
}

// A cluster has stored these letters, and a file with others would count as edited.
func TestACommentKeepsTheLettersOfWindows(t *testing.T) {
	const want = "# B\u00fcro \u20ac don\u2019t \u2013 \uFFFD \uFFFD \u00ef"
	if got := Comment("# B\xfcro \u20ac don\x92t \x96 \x9d \uFFFD \xef"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestASecretIsRefusedAndAPasswordFileLosesOnlyItsBadLines(t *testing.T) {
	const hash = ":$2y$10$N9qo8uLOickgx2ZMRZoMyeIjZAgcfl7p92ldGxad68LJZdL17lhWy"
	for _, c := range []struct {
		file, want string
		dropped    []DroppedLine
		err        error
	}{
		{file: "key\r\n\r\n", want: "key"},
		{file: "key \n \t\n ", want: "key "},
		{file: "a\n\nb\n\n", want: "a\n\nb"},
		{file: "\n\n"},
		{file: "-----BEGIN\rAAAA\r", want: "-----BEGIN\rAAAA"},
		{file: "gr\xfc\xdfe", err: ErrNotUTF8},
		{file: "user:pass#\xfc\nmore", err: ErrNotUTF8},
		{file: "k\x00e\x00y\x00", err: ErrNotUTF8},
		{file: "# B\xfcro\nann" + hash + " # \xfc\n", want: "# B\u00fcro\nann" + hash + " # \u00fc"},
		{file: "ann" + hash + "\nj\xfcrgen" + hash, want: "ann" + hash + "\n# not UTF-8", dropped: []DroppedLine{{2, ErrNotUTF8}}},
		{file: "j\xfcrgen" + hash, want: "# not UTF-8", dropped: []DroppedLine{{1, ErrNotUTF8}}},
		{file: "ann" + hash + "\nbob" + hash + "\rcid" + hash, want: "ann" + hash + "\n# not UTF-8", dropped: []DroppedLine{{2, ErrBareReturn}}},
		{file: "# users\rann" + hash + "\r", err: ErrBareReturn},
	} {
		got, dropped, err := Secret([]byte(c.file))
		if string(got) != c.want || !slices.Equal(dropped, c.dropped) || !errors.Is(err, c.err) {
			t.Errorf("%q: got %q, %v, %v; want %q, %v, %v", c.file, got, dropped, err, c.want, c.dropped, c.err)
		}
	}
}

func TestARefusedSecretNamesItsBadLineButNotItsValue(t *testing.T) {
	_, _, err := Secret([]byte("first\ngr\xfc\xdfe\nlast\n"))
	if want := "line 2 " + ErrNotUTF8.Error(); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
