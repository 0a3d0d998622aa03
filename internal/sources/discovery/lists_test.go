package discovery

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/plaintext"
	"github.com/skeinlb/skein/internal/sources/follow"
)

// setList puts a configuration in force whose list "l" has these lines. front is in its frontend.
func (f *followed) setList(front, format string, args ...any) *followed {
	f.t.Helper()
	return f.set(fmt.Sprintf(`list "l" {
%s
}
list "proxies" { cidrs = ["198.18.0.0/25"] }
frontend "f" {
bind = "127.0.0.1"
http = 80
backend = "b"
%s
}`, fmt.Sprintf(format, args...), front), `address = "pool.invalid:1"`)
}

func (f *followed) networks() string {
	return strings.Trim(fmt.Sprint(f.Fill(f.config).List("l").CIDRs), "[]")
}

// awaitList waits until the list has these networks, and a problem with that text or none.
func (f *followed) awaitList(networks, problem string) {
	f.t.Helper()
	f.mu.Lock()
	feed := f.lists.serving("l")
	f.mu.Unlock()
	s, err := feed.State().Wait(f.ctx, func(s follow.State[networkList]) bool {
		return f.networks() == networks && strings.Contains(fmt.Sprint(s.Problem), problem) && (s.Problem == nil) == (problem == "")
	})
	if err != nil {
		f.t.Fatalf("got %q with the problem %q, want %q with %q", f.networks(), s.Problem, networks, problem)
	}
}

func TestListsAsTheyArePublished(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"", "[]"},
		{"[]", "[]"},
		{"192.0.2.0/24\n2001:db8::/32", "[192.0.2.0/24 2001:db8::/32]"},
		{"; drop list\r\n192.0.2.0/24 ; SBL1\r\n\r\n# end\r\n", "[192.0.2.0/24]"},
		{"\uFEFF192.0.2.1\t7\r\n192.0.2.9/29 # B\xfcro\r\n", "[192.0.2.1/32 192.0.2.8/29]"},
		{"# list\r192.0.2.1\r", "line 1 " + plaintext.ErrBareReturn.Error()},
		{"#\x00 \x00", "line 1 " + plaintext.ErrNotUTF8.Error()},
		{"\xff\xfe:\x00:\x001\x00\n\x00", "[::1/128]"},
		{"::ffff:192.0.2.1", "[192.0.2.1/32]"},
		{`["192.0.2.1"]`, "[192.0.2.1/32]"},
		{`{"result": {"ipv4_cidrs": ["192.0.2.0/24"], "etag": "x"}, "errors": []}`, "[192.0.2.0/24]"},
		{"<html>\n192.0.2.1\n</html>", "line 1 is not one address or network"},
		{"192.0.2.1\n192.0.2.0 255.255.255.0", "line 2 is not one address or network"},
		{"192.0.2.1 - 192.0.2.9", "line 1 is not one address or network"},
		{"0.0.0.0/0", "line 1 is a network /0, which has every address"},
		{`{"error": "blocked", "client": "192.0.2.1"}`, "it is JSON without networks; an empty list is []"},
		{`{"prefixes": [{"ip_prefix": "192.0.2.0/24"}]}`, "[192.0.2.0/24]"},
		{`["192.0.2.1", "error"]`, "an item of a JSON array is not one address or network"},
		{`[{"error": "blocked"}]`, "it is JSON without networks; an empty list is []"},
		{`{"cidr": "192.0.2.0/24", "sblid": "SBL1"}` + "\n" + `{"type": "metadata", "records": 1}`, "[192.0.2.0/24]"},
		{"192.0.2.0/24,US,US-NJ,North Bergen,07047", "[192.0.2.0/24]"},
		{"192.0.2.1,192.0.2.2,192.0.2.3", "line 1 is not one address or network"},
		{`["192.0.2.1"`, "it is not valid JSON"},
	} {
		list, err := parseNetworks(strings.NewReader(c.text), nil, maxListNetworks)
		got := fmt.Sprint(list.Networks)
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%q: got %s, want %s", c.text, got, c.want)
		}
	}
}

// The last good list stays while the file is wrong or gone, over a restart, and with a new path.
func TestAListFollowsAFileAndKeepsTheLastGoodOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, path := t.TempDir(), filepath.Join(t.TempDir(), "ranges.txt")
		const block = "file = %q\ncidrs = [\"203.0.113.1\"]\nexcept = [\"10.0.0.0/8\", \"192.0.2.128/25\"]"
		const good = "203.0.113.1/32 192.0.2.0/25"
		write(t, path, "10.1.2.3\n192.0.2.0/24\n")
		f := following(t, dir).setList(`allow = "l"`, block, path)
		if got := f.networks(); got != good {
			t.Errorf("the first configuration has %q, want %q", got, good)
		}
		write(t, path, "<html>")
		f.awaitList(good, "line 1")
		write(t, path, "")
		f.awaitList(good, "no network")
		os.Remove(path)
		f.awaitList(good, "no such file")
		f.end()

		f = following(t, dir).setList(`allow = "l"`, block, path)
		f.awaitList(good, "no such file")
		f.setList(`allow = "l"`, block, path+".typo").awaitList(good, "typo")
		if all := f.Lists().Failing(); len(all) != 1 || !all[0].Known {
			t.Errorf("got the failures %+v, want one of a known list", all)
		}
		before := f.Changes().Get()
		write(t, path+".typo", "198.51.100.7")
		f.awaitList("203.0.113.1/32 198.51.100.7/32", "")
		synctest.Wait()
		if f.Changes().Get() == before || len(f.Lists().Failing()) > 0 {
			t.Error("the change is not reported, or the failure stays")
		}

		write(t, path, "")
		f.setList(`deny = "l"`, "file = %q", path).awaitList("", "")
		f.setList(`deny = "l"`, "").end()
		if left, _ := filepath.Glob(filepath.Join(dir, "lists", "*")); len(left) > 0 {
			t.Errorf("a list without a source has left %v", left)
		}
	})
}

func TestASourceBansNoNodeAndNoProxy(t *testing.T) {
	const refuses = "route \"r\" {\nwhen = %s\nrespond { status = 403 }\n}\n"
	path := filepath.Join(t.TempDir(), "bans.txt")
	write(t, path, "192.0.2.0/31\n198.18.0.0/24\n198.18.1.1\n")
	for front, want := range map[string]string{
		`deny = "l"`:                                 "192.0.2.0/32 198.18.0.0/24 198.18.1.1/32",
		"deny = \"l\"\ntrusted = \"proxies\"":        "192.0.2.0/32 198.18.0.128/25",
		"deny = \"l\"\nproxy_protocol = \"proxies\"": "192.0.2.0/32 198.18.0.128/25",
		"allow = \"l\"\ntrusted = \"proxies\"":       "192.0.2.0/31 198.18.0.0/24 198.18.1.1/32",

		fmt.Sprintf(refuses, `in_list(client, "l")`):  "192.0.2.0/32 198.18.0.0/24 198.18.1.1/32",
		fmt.Sprintf(refuses, `!in_list(client, "l")`): "192.0.2.0/31 198.18.0.0/24 198.18.1.1/32",
	} {
		synctest.Test(t, func(t *testing.T) {
			f := following(t, "").setList(front, "file = %q", path)
			f.Lists().Spare([]netip.Addr{netip.MustParseAddr("192.0.2.1")}, map[string][]config.ListEntry{
				"proxies": {{Prefix: netip.MustParsePrefix("198.18.1.1/32"), In: true}},
			})
			if got := f.networks(); got != want {
				t.Errorf("%s: got %s, want %s", front, got, want)
			}
		})
	}
}

func TestAListFollowsAURL(t *testing.T) {
	t.Parallel()
	var body atomic.Value
	body.Store("192.0.2.1")
	unchanged := make(chan bool, 1)
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text := body.Load().(string)
		switch {
		case text == "down" || r.Header.Get("Authorization") != "Bearer t":
			http.Error(w, "198.51.100.1", http.StatusBadGateway)
		case text == "cut":
			w.Header().Set("Content-Length", "100")
			fmt.Fprint(w, "198.51.100.1")
		case r.Header.Get("If-None-Match") == `"`+text+`"`:
			w.WriteHeader(http.StatusNotModified)
			select {
			case unchanged <- true:
			default:
			}
		default:
			w.Header().Set("ETag", `"`+text+`"`)
			fmt.Fprint(w, text)
		}
	}))
	defer web.Close()
	f := following(t, "").setList(`deny = "l"`, "url = %q\ninterval = \"200ms\"\ntoken = \"t\"", web.URL)
	<-unchanged
	f.awaitList("192.0.2.1/32", "")
	body.Store("down")
	f.awaitList("192.0.2.1/32", "HTTP 502")
	body.Store("cut")
	f.awaitList("192.0.2.1/32", "unexpected EOF")
	body.Store("")
	f.awaitList("192.0.2.1/32", "it is empty")
	body.Store("[]")
	f.awaitList("", "")
}

func TestDecisionsOfCrowdSec(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list, err := decisionsIn([]byte(`{"deleted": null, "new": [
			{"type": "ban", "scope": "Ip", "value": "192.0.2.1", "duration": "59m57.09s"},
			{"type": "ban", "scope": "Ip", "value": "192.0.2.1", "duration": "10s"},
			{"type": "ban", "scope": "range", "value": "198.51.100.0/24", "duration": "20s"},
			{"type": "ban", "scope": "Ip", "value": "192.0.2.2", "duration": "-1s"},
			{"type": "captcha", "scope": "Ip", "value": "192.0.2.3", "duration": "1h"},
			{"type": "ban", "scope": "Country", "value": "AQ", "duration": "1h"}]}`), networkList{})
		if err != nil {
			t.Fatal(err)
		}
		for deleted, plausible := range map[string]bool{"192.0.2.1": true, "192.0.2.2": false} {
			if _, err := decisionsIn(fmt.Appendf(nil, `{"new": null, "deleted": [{"value": %q}]}`, deleted), list); (err == nil) != plausible {
				t.Errorf("no decision is left after %s: got %v", deleted, err)
			}
		}
		// The source is gone from now on, and the process restarts.
		dir, gone := t.TempDir(), filepath.Join(t.TempDir(), "gone")
		f := following(t, dir).setList(`deny = "l"`, "file = %q", gone)
		list.Networks = list.Networks[1:]
		f.lists.serving("l").Set(list)
		f.end()
		f = following(t, dir).setList(`deny = "l"`, "file = %q", gone)
		time.Sleep(15 * time.Second)
		if got, want := f.networks(), "192.0.2.1/32 198.51.100.0/24"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		f.awaitList("192.0.2.1/32", "no such file")
	})
	if list, err := decisionsIn([]byte(`{"deleted": null, "new": null}`), networkList{}); err != nil || len(list.Networks) > 0 {
		t.Errorf("no decisions: got %v, %v", list.Networks, err)
	}
	if _, err := decisionsIn([]byte(`{"message": "access forbidden"}`), networkList{}); err == nil {
		t.Error("a message counts as a list")
	}
}

func TestAServiceIsSelected(t *testing.T) {
	const (
		aws = `{"syncToken": "1", "prefixes": [
			{"ip_prefix": "192.0.2.0/24", "region": "eu-west-1", "service": "EC2"},
			{"ip_prefix": "198.51.100.0/24", "region": "us-east-1", "service": "EC2"}],
			"ipv6_prefixes": [{"ipv6_prefix": "2001:db8::/32", "region": "GLOBAL", "service": "CLOUDFRONT"}]}`
		azure = `{"cloud": "Public", "values": [
			{"name": "Door.Backend", "properties": {"systemService": "Door", "addressPrefixes": ["192.0.2.0/24"], "networkFeatures": ["API"]}},
			{"name": "Door.Frontend", "properties": {"systemService": "Door", "addressPrefixes": ["198.51.100.0/24"], "networkFeatures": null}}]}`
		github = `{"ssh_keys": ["ssh-ed25519 AAAA"], "hooks": ["192.0.2.0/24"], "actions": ["198.51.100.0/24"], "domains": {"actions": ["a.example"]}}`
	)
	for _, c := range []struct{ text, selected, want string }{
		{aws, "", "several services"},
		{azure, "", "several services"},
		{github, "", "several services"},
		{aws, "cloudfront", "[2001:db8::/32]"},
		{aws, "EC2 & us-east-1\nCLOUDFRONT", "[198.51.100.0/24 2001:db8::/32]"},
		{aws, "EC2\nCLOUDFRNT", `no network for select = "CLOUDFRNT"`},
		{azure, "Door.Backend", "[192.0.2.0/24]"},
		{github, "hooks", "[192.0.2.0/24]"},
		{github, "*", "[192.0.2.0/24 198.51.100.0/24]"},
		{"192.0.2.0/24,NL,,,\n198.51.100.0/24,US,,,", "NL", "[192.0.2.0/24]"},
	} {
		reader := listReader{follower: &Follower{}, listKey: listKey{from: config.Source{Select: c.selected}}}
		list, err := reader.parse(strings.NewReader(c.text), maxAnswer, networkList{})
		if got := fmt.Sprint(list.Networks, err); !strings.Contains(got, c.want) || (err == nil) != (c.want[0] == '[') {
			t.Errorf("%.20s with %q: got %s, want %s", c.text, c.selected, got, c.want)
		}
	}
}

// An operator who is told to slow down raises the interval, while the publisher still refuses.
func TestAnotherIntervalIsNoNewSource(t *testing.T) {
	var asked atomic.Int32
	publisher := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked.Add(1)
		w.Header().Set("Retry-After", "3600")
		w.WriteHeader(http.StatusTooManyRequests)
	}))
	defer publisher.Close()
	const block = "url = %q\ninterval = %q"
	f := following(t, "").setList(`deny = "l"`, block, publisher.URL, "1m")
	f.awaitList("", "429")

	slower := *f.config.List("l")
	slower.Source = new(*slower.Source)
	slower.Source.Access.Interval = time.Hour
	if err := f.Lists().Try(f.ctx, f.config, &slower); err != nil {
		t.Error(err)
	}
	f.setList(`deny = "l"`, block, publisher.URL, "1h").awaitList("", "429")
	if asked.Load() != 1 {
		t.Errorf("the publisher was asked %d times", asked.Load())
	}
}

func decisionsIn(text []byte, last networkList) (networkList, error) {
	return parseDecisions(bytes.NewReader(text), last, maxListNetworks)
}

// endless repeats a text.
type endless struct {
	text string
	read int
}

func (e *endless) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = e.text[(e.read+i)%len(e.text)]
	}
	e.read += len(p)
	return len(p), nil
}

func TestAnEndlessListIsRefusedEarly(t *testing.T) {
	const tooMany = "more than 1000 networks, the limit for this node's memory"
	for _, c := range []struct {
		kind                  config.SourceKind
		start, repeated, want string
	}{
		{config.FromURL, "", "192.0.2.1\n", tooMany},
		{config.FromURL, "", "x", "line 1 is not"},
		{config.FromURL, "192.0.2.1\n", "# a comment\n", "larger than 2048 KiB"},
		{config.FromURL, `{"all": [`, `{"ip": "192.0.2.1"},`, tooMany},
		{config.FromURL, `["`, "x", "not valid JSON"},
		{config.FromURL, `["192.0.2.1"]`, " ", "not valid JSON"},
		{config.FromURL, "", "[", "nested"},
		{config.FromCrowdSec, `{"new": [`, `{"type": "ban", "scope": "ip", "value": "192.0.2.1", "duration": "1h"},`, tooMany},
	} {
		small := &Follower{Budget: func() int64 { return 1000 * bytesPerNetwork }}
		reader := listReader{follower: small, listKey: listKey{from: config.Source{Kind: c.kind}}}
		_, err := reader.parse(io.MultiReader(strings.NewReader(c.start), &endless{text: c.repeated}), 2<<20, networkList{})
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s%s...: got %v, want %s", c.start, c.repeated, err, c.want)
		}
	}
}
