// Package front runs skein on the loopback in front of one server, in clear and over TLS, for programs that judge it from outside.
package front

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// The ports of 127.0.0.1 on which it listens.
const (
	Clear = "18081"
	TLS   = "18082"
)

const edge = `
frontend "clear" {
  bind    = "127.0.0.1"
  http    = ` + Clear + `
  backend = "web"
}
frontend "tls" {
  bind         = "127.0.0.1"
  https        = ` + TLS + `
  certificates = "localhost"
  backend      = "web"
}
backend "web" {
  server "s1" { address = "%s" }
}
`

// Start returns when the binary skein passes requests on to server. Its certificate, for localhost and signed by itself, is localhost.crt in dir.
func Start(ctx context.Context, skein, dir string, server http.Handler) (stop func(), err error) {
	origin := httptest.NewServer(server)
	defer func() {
		if err != nil {
			origin.Close()
		}
	}()
	conf, cert := filepath.Join(dir, "edge.hcl"), filepath.Join(dir, "localhost")
	if err := os.WriteFile(conf, fmt.Appendf(nil, edge, origin.Listener.Addr()), 0o600); err != nil {
		return nil, err
	}
	if out, err := exec.CommandContext(ctx, "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "30",
		"-keyout", cert+".key", "-out", cert+".crt", "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost").CombinedOutput(); err != nil {
		return nil, fmt.Errorf("make a certificate: %w\n%s", err, out)
	}
	var said bytes.Buffer
	proxy := exec.CommandContext(ctx, skein, "run", conf, "--certificate", "localhost="+cert+".crt,"+cert+".key")
	proxy.Stdout, proxy.Stderr = &said, &said
	if err := proxy.Start(); err != nil {
		return nil, err
	}
	stop = func() {
		proxy.Process.Signal(os.Interrupt)
		proxy.Wait()
		origin.Close()
	}
	for _, port := range []string{Clear, TLS} {
		if err := answers(ctx, port); err != nil {
			stop()
			return nil, fmt.Errorf("skein does not serve: %w\n%s", err, said.String())
		}
	}
	return stop, nil
}

// answers waits until a port of the loopback is open.
func answers(ctx context.Context, port string) error {
	var d net.Dialer
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		conn, err := d.DialContext(ctx, "tcp", "127.0.0.1:"+port)
		if err == nil {
			return conn.Close()
		}
		if ctx.Err() != nil || time.Now().After(end) {
			return err
		}
	}
}
