package verify

import (
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer/draft"
)

func TestOnlyListedDifferencesAtAServerAreExcused(t *testing.T) {
	const xff, proto = "X-Forwarded-For=", "X-Forwarded-Proto="
	for _, c := range []struct {
		sent, theirs, ours string
		alike              bool
	}{
		{"", proto + "https", proto + "https,https", false},
		{"", proto + "https,https", proto + "https", true},
		{"", "", proto + "https", true},
		{"", "", proto + "http", false},
		{"", xff + "127.0.0.1", "", false},
		{"", xff + "::ffff:127.0.0.1", xff + "127.0.0.1", true},
		{"", xff + "192.0.2.1", xff + "127.0.0.1", false},
		{" | from 192.0.2.1", "", xff + "192.0.2.1", true},
		{" | X-Forwarded-For: 192.0.2.1", xff + "192.0.2.1,127.0.0.1", xff + "127.0.0.1", true},
		{" | X-Real-IP: 192.0.2.1", xff + "192.0.2.1", xff + "127.0.0.1", false},
		{" | Cookie: a=1", "Cookie=a=1", "", false},
		{"", "A=1,1", "A=1", true},
		{"?b", "Param-QUERY_STRING=", "Param-QUERY_STRING=b", true},
		{"?b", "Param-QUERY_STRING=q&b", "Param-QUERY_STRING=b", false},
		{"", "Param-HTTPS=on", "", false},
		{"", "Param-A=", "Param-HTTPS=on", true},
		{"", "Param-REMOTE_USER=ann", "", true},
		{"", "Param-REMOTE_USER=", "Param-REMOTE_USER=ann", false},
		{"", "Param-SCRIPT_NAME=/a", "Param-SCRIPT_NAME=/index.php", true},
		{"", "Param-SCRIPT_NAME=/b/index.php", "Param-SCRIPT_NAME=/index.php", false},
	} {
		probes := []Probe{{Line: "GET https://a.test/a" + c.sent}}
		answer := func(fields string) []string { return []string{strings.TrimSpace("200 X-Server=s GET / " + fields)} }
		found, agreed := testJudge().Compare(probes, answer(c.theirs), answer(c.ours)), testJudge().Agreed(probes, answer(c.theirs), answer(c.ours))
		if (found == nil) != c.alike || (agreed != nil) != c.alike {
			t.Errorf("%+v: got the differences %v, and agreement on %v", c, found, agreed)
		}
	}
}

func TestARedirectToARefusedDirectoryMayBeRefused(t *testing.T) {
	probes := []Probe{{Line: "GET http://a.test/a"}, {Line: "GET http://a.test/a/"}}
	for directory, want := range map[string]int{"403": 0, "200": 1} {
		if got := testJudge().Compare(probes, []string{"301 Location=http://a.test/a/", directory}, []string{"403", directory}); len(got) != want {
			t.Errorf("%s: got %v, want %d differences", directory, got, want)
		}
	}
}

func TestADoubledSlashIsKnownOnlyIfTheReportNamesIt(t *testing.T) {
	all := []Difference{{Original: "GET //a", Import: "GET /a"}, {Original: "GET //b", Import: "GET /b"}, {Original: "GET //a", Import: "GET /b"}}
	var with, without Report
	with.sort(all, []draft.Note{{Why: draft.SingleSlash.Why}})
	without.sort(all, nil)
	if len(with.Known) != 1 || len(with.Differences) != 1 || len(without.Differences) != 3 {
		t.Errorf("got %+v with the note, and %+v without", with, without)
	}
}

func TestAProgramShowsItsParameters(t *testing.T) {
	params := parseParams([]byte("\x08\x80\x00\x00\x03HTTP_X_Aa b\x05\x02HTTPSon\x0b\x01REMOTE_PORT1\x06\x00HTTP_B"))
	if got := programOutput("php", params, 0); !strings.Contains(got, "404") {
		t.Errorf("without a script: got %q", got)
	}
	params["SCRIPT_FILENAME"] = os.Args[0]
	if got, want := programOutput("php", params, 1), " Param-HTTPS=on X-A=a+b Body=1"; !strings.HasSuffix(got, os.Args[0]+want) {
		t.Errorf("got %q, want %q at its end", got, want)
	}
}

func TestLogLinesAreComparedWithoutWhatVaries(t *testing.T) {
	c, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	for _, line := range []string{
		"<133>Jan  2 15:04:05 haproxy[1]: Proxy web stopped",
		`<134>Jan  2 15:04:05 haproxy[1]: ::1:5 [02/Jan/2026:15:04:05.000] web app/a 0/0/0/1/1 200 99 - - ---- 1/1/0/0/0 0/0 {curl|} "GET / HTTP/1.1"`,
		`<190>Jan  2 15:04:05 lb nginx: ::1 - ann [02/Jan/2026:15:04:05 +0000] "GET / HTTP/1.1" 200 99 "-" "curl"`,
	} {
		if _, err := c.WriteTo([]byte(line), c.LocalAddr()); err != nil {
			t.Fatal(err)
		}
	}
	got, err := receivedLines(c)
	if want := []string{`::1 200 {c...|} "GET / HTTP/1.1"`, `::1 "GET / HTTP/1.1" 200 "-" "curl"`}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
	if got := firstSurplus([]string{"a - b", "c", "c"}, []string{"c", "a b"}); got != "c" {
		t.Errorf("got the surplus %q, want the repeated line", got)
	}
}
