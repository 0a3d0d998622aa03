package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/skeinlb/skein/test/conform/front"
)

const base = "https://localhost:" + front.TLS

var (
	//go:embed client.py
	python string
	//go:embed client.js
	node string
	//go:embed page.html
	page string
)

// clients return the server's answer to their upload. Each of them fails unless it speaks HTTP/2.
var clients = []struct {
	name     string
	transfer func(context.Context, *site) (string, error)
}{
	{"curl", program("sh", "-ec", `
		ask="curl -sS --fail --noproxy localhost --cacert localhost.crt --http2"
		test "$($ask -w '%{http_version}' -o got "$0/content")" = 2
		$ask -X POST -T got "$0/sum"`, base)},
	{"nghttp", program("sh", "-ec", `nghttp -y "$0/content" >got; nghttp -y -d got "$0/sum"`, base)},
	{"Go", goClient},
	{"Python", program("/usr/bin/python3", "-c", python, front.TLS)},
	{"Node", program("node", "-e", node, base)},
	{"Chromium", browser},
}

// command is a program in the directory of s that ends with ctx, and all that it has started with it.
func command(ctx context.Context, s *site, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.SysProcAttr = s.dir, &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

func program(name string, args ...string) func(context.Context, *site) (string, error) {
	return func(ctx context.Context, s *site) (string, error) {
		var said strings.Builder
		cmd := command(ctx, s, name, args...)
		cmd.Stderr = &said
		out, err := cmd.Output()
		if err != nil {
			return "", fmt.Errorf("%w\n%s", err, said.String())
		}
		return string(out), nil
	}
}

func goClient(ctx context.Context, s *site) (string, error) {
	pem, err := os.ReadFile(filepath.Join(s.dir, "localhost.crt"))
	if err != nil {
		return "", err
	}
	t := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: x509.NewCertPool()}, Protocols: &http.Protocols{}}
	defer t.CloseIdleConnections()
	t.TLSClientConfig.RootCAs.AppendCertsFromPEM(pem)
	t.Protocols.SetHTTP2(true)
	ask := func(method, path string, body io.Reader) (*http.Response, error) {
		r, err := http.NewRequestWithContext(ctx, method, base+path, body)
		if err != nil {
			return nil, err
		}
		return t.RoundTrip(r)
	}
	down, err := ask("GET", "/content", nil)
	if err != nil {
		return "", err
	}
	defer down.Body.Close()
	up, err := ask("POST", "/sum", down.Body)
	if err != nil {
		return "", err
	}
	defer up.Body.Close()
	answer, err := io.ReadAll(up.Body)
	return string(answer), err
}

// browser loads the page, which reports to the server. It can find no other host.
func browser(ctx context.Context, s *site) (string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cmd := command(ctx, s, "chromium", "--headless", "--no-sandbox", "--disable-gpu", "--disable-background-networking", "--no-proxy-server",
		"--host-resolver-rules=MAP localhost 127.0.0.1, MAP * ~NOTFOUND", "--ignore-certificate-errors", "--user-data-dir=profile", base)
	if err := cmd.Start(); err != nil {
		return "", err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case said := <-s.reports:
		cancel()
		<-ended
		return said, nil
	case err := <-ended:
		return "", errors.Join(errors.New("it ended without a report"), err)
	}
}
