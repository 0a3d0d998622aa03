//go:build e2e

package lab

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/skeinlb/skein/demo/fleet"
)

func TestTheExampleWithSeveralHTTPSSites(t *testing.T) {
	s := newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	node, err := s.fleet.Add("lb1")
	s.must(err)
	s.must(s.fleet.Boot(s.ctx, func(string, string) {}))
	web, sites := s.host("web"), map[string]string{"wiki.internal": ":3000", "git.internal": ":3001"}
	for name, port := range sites {
		l, err := web.Listen("tcp", web.Addr.String()+port)
		s.must(err)
		defer l.Close()
		go func() {
			_ = http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, name) }))
		}()
	}
	text, err := os.ReadFile("../../docs/examples/https/edge.hcl")
	s.must(err)
	inLab := strings.NewReplacer("198.51.100.10", vip.String(), "198.51.100.23", web.Addr.String())
	s.must(node.Apply(s.ctx, inLab.Replace(string(text)), "example"))
	roots := x509.NewCertPool()
	s.until("the root certificate", func() bool {
		root, err := node.Skein(s.ctx, "cert", "root")
		return err == nil && roots.AppendCertsFromPEM([]byte(root))
	})
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return web.Dial(ctx, network, vip.String()+":443")
	}
	client := &http.Client{Transport: &http.Transport{DialContext: dial, TLSClientConfig: &tls.Config{RootCAs: roots}}}
	for name := range sites {
		s.until(name, func() bool {
			p, err := client.Get("https://" + name)
			if err != nil {
				return false
			}
			defer p.Body.Close()
			body, err := io.ReadAll(p.Body)
			return err == nil && string(body) == name
		})
	}
}
