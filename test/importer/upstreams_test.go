//go:build e2e

package importer_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/verify"
	"github.com/skeinlb/skein/internal/testkit/testbinary"
)

// drillUpstreams compares nginx with its import, from which the lines that match lost are removed.
func drillUpstreams(t *testing.T, text, lost string) []verify.PoolFinding {
	if enterErr != nil {
		t.Skipf("no lab on this machine: %v", enterErr)
	}
	copied := importer.StandIn(importer.Nginx, []importer.File{{Name: "nginx.conf", Data: []byte(text)}}, importer.Options{}, "/")
	n, found, err := verify.Drills{Skein: testbinary.Path(t), Convert: func(file []byte) (*importer.Result, error) {
		res := idea{files: []importer.File{{Name: "nginx.conf", Data: file}}}.imported(t)
		res.Text = regexp.MustCompile(lost).ReplaceAll(res.Text, nil)
		return res, nil
	}}.Upstreams(t.Context(), copied.Upstreams)
	if err != nil || n == 0 {
		t.Fatalf("%d drills: %v", n, err)
	}
	return found
}

func TestUpstreamsBearFailingServersAsInNginx(t *testing.T) {
	t.Parallel()
	for _, f := range drillUpstreams(t, `
		upstream plain { server 198.18.1.1; server 198.18.1.2; }
		upstream spare { server 198.18.1.1 max_fails=3; server 198.18.1.2 backup; }
		upstream patient { server 198.18.1.1 max_fails=0; server 198.18.1.2 max_fails=0; }
		server {
			location / { proxy_pass http://plain; }
			location /health { proxy_pass http://plain; proxy_read_timeout 2s; }
			location /status { proxy_pass http://plain; proxy_read_timeout 2s; proxy_next_upstream error http_502; }
			location /once { proxy_pass http://plain; proxy_read_timeout 2s; proxy_next_upstream off; }
			location /spare { proxy_pass http://spare; }
			location /program { fastcgi_pass spare; }
			location /patient { proxy_pass http://patient; }
		}`, "") {
		t.Errorf("%+v", f)
	}
}

func TestTheDrillsFindALostFailover(t *testing.T) {
	t.Parallel()
	found := drillUpstreams(t, "upstream a { server 198.18.1.1; server 198.18.1.2; }\nserver { location / { proxy_pass http://a; } }\n", `"closed", `)
	if len(found) != 1 || found[0].Line != 2 || !strings.Contains(found[0].Import, "fail") {
		t.Errorf("got %+v, want failed requests at line 2", found)
	}
}
