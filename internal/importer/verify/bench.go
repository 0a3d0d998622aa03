package verify

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/importer"
	"github.com/skeinlb/skein/internal/importer/standin"
	"github.com/skeinlb/skein/internal/lab"
)

// Bench is a confined host with recording servers, on which one balancer after the other runs.
type Bench struct {
	Dir string   // It is the only directory that the programs can write to.
	Env []string // It is the whole environment of the programs.

	world  *lab.World
	host   *lab.Host
	secure *tls.Config
}

// nginxDirs are where the nginx of most packages writes, unless its file names other places.
var nginxDirs = []string{"/var/lib/nginx", "/var/log/nginx"}

// NewBench builds a bench. The program must have called lab.Enter.
func NewBench() (_ *Bench, err error) {
	b := &Bench{Env: []string{"GOMAXPROCS=1"}}
	if b.world, err = lab.New(slog.New(slog.DiscardHandler)); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			b.Close()
		}
	}()
	if b.Dir, err = os.MkdirTemp("/tmp", "skein-verify-"); err != nil {
		return nil, err
	}
	if err := os.Chmod(b.Dir, 0o755); err != nil { // skein serves only what everybody may read.
		return nil, err
	}
	if b.host, err = b.world.AddHost("lb"); err != nil {
		return nil, err
	}
	if err := b.host.Confine(b.Dir); err != nil {
		return nil, err
	}
	for _, dir := range nginxDirs {
		if _, err := os.Stat(dir); err != nil {
			continue
		}
		if err := b.host.MountMemory(dir, 64<<20); err != nil {
			return nil, err
		}
	}
	return b, b.makeCertificate()
}

// Close ends all that runs on the bench, and removes its directory.
func (b *Bench) Close() error { return errors.Join(b.world.Close(), os.RemoveAll(b.Dir)) }

// Write writes a private file below b.Dir, with its directories.
func (b *Bench) Write(name, text string) error { return b.write(name, text, 0o600) }

// Publish writes a file that everybody may read, as skein demands of pages and served files.
func (b *Bench) Publish(name, text string) error { return b.write(name, text, 0o644) }

func (b *Bench) write(name, text string, mode os.FileMode) error {
	if !filepath.IsAbs(name) {
		name = filepath.Join(b.Dir, name)
	}
	if !strings.HasPrefix(filepath.Clean(name), b.Dir+"/") {
		return fmt.Errorf("%s is not below %s", name, b.Dir)
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, []byte(text), mode)
}

// makeCertificate writes site.pem with a certificate and its key, and site.crt and site.key.
func (b *Bench) makeCertificate() error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	t := &x509.Certificate{DNSNames: []string{"www.example.com"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, t, t, key.Public(), key)
	if err != nil {
		return err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	b.secure = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
	chain := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	secret := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
	return errors.Join(b.Write("site.pem", chain+secret), b.Write("site.crt", chain),
		b.Write("site.key", secret))
}

// Record starts a recording server, which answers with its name and the request that it got.
func (b *Bench) Record(network, address, name string) error {
	l, err := b.host.Listen(network, address)
	if err == nil {
		go record(l, name, b.secure)
	}
	return err
}

// Installed returns the path of a program.
func Installed(p importer.Program) (string, error) {
	for _, dir := range []string{"", "/usr/sbin/", "/usr/local/sbin/", "/usr/local/nginx/sbin/"} {
		if path, err := exec.LookPath(dir + string(p)); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s is not installed on this host", p)
}

// Original returns the answers of haproxy or nginx with a file in b.Dir.
func (b *Bench) Original(ctx context.Context, p importer.Program, file string, probes []string) ([]string, error) {
	path, err := Installed(p)
	if err != nil {
		return nil, err
	}
	file = filepath.Join(b.Dir, file)
	if p == importer.HAProxy {
		return b.play(ctx, probes, path, "-db", "-f", file)
	}
	return b.play(ctx, probes, path, "-p", b.Dir, "-c", file, "-e", "stderr",
		"-g", "daemon off; master_process off; pid nginx.pid; user root;")
}

// Imported returns the answers of the program skein with an imported configuration.
func (b *Bench) Imported(ctx context.Context, skein string, text []byte, probes []string) ([]string, error) {
	if err := b.Write("edge.hcl", string(text)); err != nil {
		return nil, err
	}
	args := []string{"run", "edge.hcl"}
	if certificates.Match(text) {
		args = append(args, "--certificate", "site="+(&standin.Copy{Dir: b.Dir}).Certificate())
	}
	return b.play(ctx, probes, skein, args...)
}

var certificates = regexp.MustCompile(`(?m)^\s*certificates\s*=`)

// play starts a balancer, sends it the probes, and ends it.
func (b *Bench) play(ctx context.Context, probes []string, program string, args ...string) (answers []string, err error) {
	requests := make([]request, len(probes))
	for i, line := range probes {
		if requests[i], err = parse(line); err != nil {
			return nil, err
		}
	}
	var log bytes.Buffer
	cmd := lab.Command(program, args...)
	cmd.Stdout, cmd.Stderr, cmd.Dir, cmd.Env = &log, &log, b.Dir, slices.Clone(b.Env)
	p, err := b.host.Start(cmd)
	if err != nil {
		return nil, err
	}
	err = b.host.Run(func() error {
		c := &client{idle: map[route]*peekedConn{}}
		c.jar, _ = cookiejar.New(nil) // It fails only for options.
		defer c.close()
		for i, q := range requests {
			if i == 0 {
				if err := awaitPort(ctx, p, q.to.String()); err != nil {
					return err
				}
			}
			if answers = append(answers, c.ask(q)); ctx.Err() != nil {
				return ctx.Err()
			}
		}
		return nil
	})
	if p.Kill(); err != nil {
		return nil, fmt.Errorf("%s %w:\n%s", filepath.Base(program), err, bytes.TrimSpace(log.Bytes()))
	}
	return answers, nil
}

// awaitPort waits until a process that has just started listens at an address.
func awaitPort(ctx context.Context, p *lab.Process, address string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		if c, err := net.Dial("tcp", address); err == nil {
			return c.Close()
		}
		select {
		case <-p.Done():
			return errors.New("does not start")
		case <-ctx.Done():
			return fmt.Errorf("does not listen on %s", address)
		case <-time.After(2 * time.Millisecond):
		}
	}
}
