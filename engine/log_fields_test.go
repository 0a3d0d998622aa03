package engine_test

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/engine"
)

// Fields have the same request id as headers. They are escaped, and cut at their limit.
func TestLogFieldsHaveTheValuesOfTheRequest(t *testing.T) {
	t.Parallel()
	for format, want := range map[string]string{
		"json":    `,"fields":{"id":"%s","user":"x:\"\u000A%s"}}` + "\n",
		"haproxy": ` HTTP/1.1" id="%s" none="" user="x:#22#0A%s"` + "\n",
	} {
		path := filepath.Join(t.TempDir(), "access.log")
		r := start(t, engine.Options{}, func(port int) string {
			return strings.NewReplacer(
				"http =", `response_headers { set = { X-ID = "${request_id}" } }`+"\nhttp =",
				"format =", `fields = { id = "${request_id}", none = "${sni}", user = "${host}:${query["u"]}" }`+"\nformat =",
			).Replace(withLog(httpFrontend(port, "", answers(t, "HTTP/1.1 204 No Content\r\n\r\n", true)), format, path))
		})
		c, long := r.dial(), strings.Repeat("a", 300)
		var ids [2]string
		for i := range ids {
			io.WriteString(c, "GET /?u=%22%0a"+long+" HTTP/1.1\r\nHost: x\r\n\r\n")
			resp, _ := answer(t, bufio.NewReader(c), "GET")
			ids[i] = resp.Header.Get("X-ID")
		}
		c.Close()
		r.end()
		got, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, id := range ids {
			if end := fmt.Sprintf(want, id, long[:252]); strings.Count(string(got), end) != 1 {
				t.Errorf("got\n%swant one line that ends in %s", got, end)
			}
		}
	}
}
