package engine_test

import (
	"bufio"
	"strings"
	"testing"

	"github.com/skeinlb/skein/engine"
)

// Each field that the cache, files or compression read may be empty.
func TestEmptyFieldsInRequestsForContent(t *testing.T) {
	t.Parallel()
	root := www(t, "")
	put(t, root, "a.txt", []byte(pattern(5000)))
	for _, more := range []string{"", "cache {}"} {
		r := start(t, engine.Options{}, func(port int) string {
			return inFrontend(filesFrontend(port, root, ""), more+"\ncompression = [\"gzip\"]")
		})
		c := r.dial()
		br := bufio.NewReader(c)
		for _, name := range []string{"Range", "If-Range", "If-None-Match", "If-Match", "If-Modified-Since", "If-Unmodified-Since", "Accept-Encoding", "Cache-Control"} {
			ask(t, c, br, "GET", "GET /a.txt HTTP/1.1\r\nHost: x\r\n\r\n")
			resp, _ := ask(t, c, br, "GET", "GET /a.txt HTTP/1.1\r\nHost: x\r\n"+name+":\r\nRange: bytes=0-1\r\n\r\n")
			if resp.StatusCode >= 500 || name == "If-Range" && resp.StatusCode != 200 {
				t.Errorf("%q, empty %s: %s", more, name, resp.Status)
			}
		}
	}
}

// inFrontend adds lines to the frontend with which a configuration begins.
func inFrontend(text, lines string) string { return strings.Replace(text, "{\n", "{\n"+lines+"\n", 1) }
