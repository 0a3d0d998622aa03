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
	"io"
	"log/slog"
	"net"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
	"github.com/skeinlb/skein/internal/lab"
)

// Bench is a confined host with recording servers, on which one balancer after the other runs.
type Bench struct {
	Dir string   // It is the only directory that the programs can write to.
	Env []string // It is the whole environment of the programs.

	world   *lab.World
	host    *lab.Host
	secure  *tls.Config
	timeout time.Duration // It bounds each probe.

	recorders []net.Listener
}

// nginxDirs are where the nginx of most packages writes, unless its file names other places.
var nginxDirs = []string{"/var/lib/nginx", "/var/log/nginx"}

// NewBench builds a bench. The program must have called lab.Enter.
func NewBench() (_ *Bench, err error) {
	b := &Bench{Env: []string{"GOMAXPROCS=1"}, timeout: answerTimeout}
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
	return b, b.makeCertificate("www.example.com")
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
	// skein serves only what everybody may read, so the umask must not count.
	err := os.WriteFile(name, []byte(text), mode)
	for name = filepath.Clean(name); err == nil && name != b.Dir; name, mode = filepath.Dir(name), 0o755 {
		err = os.Chmod(name, mode)
	}
	return err
}

// makeCertificate writes site.pem with a certificate and its key, and site.crt and site.key.
func (b *Bench) makeCertificate(names ...string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	t := &x509.Certificate{DNSNames: names,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, t, t, key.Public(), key)
	if err != nil {
		return err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	b.secure = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
		CurvePreferences: []tls.CurveID{tls.X25519, tls.CurveP256}}
	chain := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	secret := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
	return errors.Join(b.Write("site.pem", chain+secret), b.Write("site.crt", chain),
		b.Write("site.key", secret))
}

// Record starts a recording server, which answers with its name and the request that it got.
func (b *Bench) Record(network, address, name string) error {
	l, err := b.host.Listen(network, address)
	if err == nil {
		b.recorders = append(b.recorders, l)
		go record(l, name, b.secure)
	}
	return err
}

// stopRecorders has all recording servers refuse connections from now on.
func (b *Bench) stopRecorders() {
	for _, l := range b.recorders {
		l.Close()
	}
	b.recorders = nil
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
	command, err := b.originalCommand(p, file)
	if err != nil {
		return nil, err
	}
	return b.play(ctx, probes, command)
}

func (b *Bench) originalCommand(p importer.Program, file string) (*exec.Cmd, error) {
	path, err := Installed(p)
	file = filepath.Join(b.Dir, file)
	if p == importer.HAProxy {
		return lab.Command(path, "-db", "-f", file), err
	}
	return lab.Command(path, "-p", b.Dir, "-c", file, "-e", "stderr",
		"-g", "daemon off; master_process off; pid nginx.pid; user root;"), err
}

// Imported returns the answers of the program skein with an imported configuration.
func (b *Bench) Imported(ctx context.Context, skein string, res *importer.Result, probes []string) ([]string, error) {
	if !frontends().Match(res.Text) {
		return slices.Repeat([]string{refused}, len(probes)), nil
	}
	command, err := b.importedCommand(skein, res)
	if err != nil {
		return nil, err
	}
	return b.play(ctx, probes, command)
}

// importedCommand passes the secrets in the environment, because `skein run` has no cluster.
func (b *Bench) importedCommand(skein string, res *importer.Result) (*exec.Cmd, error) {
	args, text := []string{"run", "edge.hcl"}, string(res.Text)
	if certificates().MatchString(text) {
		args = append(args, "--certificate", "site="+(&standin.Copy{Dir: b.Dir}).Certificate())
	}
	command := lab.Command(skein, args...)
	for i, s := range res.Secrets {
		text = strings.ReplaceAll(text, s.Reference(), fmt.Sprintf(`env("SECRET%d")`, i))
		command.Env = append(command.Env, fmt.Sprintf("SECRET%d=%s", i, s.Value))
	}
	return command, b.Write("edge.hcl", text)
}

var (
	certificates = draft.Pattern(`(?m)^\s*certificates\s*=`)
	frontends    = draft.Pattern(`(?m)^frontend `)
)

// play starts a balancer, sends it the probes, and ends it.
func (b *Bench) play(ctx context.Context, probes []string, cmd *exec.Cmd) ([]string, error) {
	p, answers, err := b.start(ctx, probes, cmd)
	if err == nil {
		p.Kill()
	}
	return answers, err
}

// start starts a balancer and sends it the probes. After an error, it no longer runs.
func (b *Bench) start(ctx context.Context, probes []string, cmd *exec.Cmd) (p *lab.Process, answers []string, err error) {
	requests := make([]request, len(probes))
	for i, line := range probes {
		if requests[i], err = parse(line); err != nil {
			return nil, nil, err
		}
	}
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.Dir, cmd.Env = &log, &log, b.Dir, slices.Concat(b.Env, cmd.Env)
	if p, err = b.host.Start(cmd); err != nil {
		return nil, nil, err
	}
	// The end of the balancer also ends every wait of its clients.
	go func(p *lab.Process) {
		select {
		case <-ctx.Done():
			p.Kill()
		case <-p.Done():
		}
	}(p)
	err = b.host.Run(func() (err error) {
		c := &client{idle: map[route]*peekedConn{}, timeout: b.timeout}
		c.jar, _ = cookiejar.New(nil) // It fails only for options.
		defer c.close()
		if err := awaitPort(ctx, p, requests); err != nil {
			return err
		}
		answers, err = c.askAll(ctx, requests)
		return err
	})
	if err != nil {
		p.Kill()
		return nil, nil, fmt.Errorf("%s %w:\n%s", filepath.Base(cmd.Path), err, bytes.TrimSpace(log.Bytes()))
	}
	return p, answers, nil
}

// awaitPort waits until a process that has just started listens at the address of any request. An
// import may lack some of them.
func awaitPort(ctx context.Context, p *lab.Process, requests []request) error {
	var addresses []string
	for _, q := range requests {
		standin.Add(&addresses, q.to.String())
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		// A program may still be opening the others, and has done so when one serves or refuses.
		for _, address := range addresses {
			if c, err := net.Dial("tcp", address); err == nil {
				defer c.Close()
				c.(*net.TCPConn).CloseWrite()
				c.SetReadDeadline(time.Now().Add(time.Second))
				io.Copy(io.Discard, c)
				return nil
			}
		}
		select {
		case <-p.Done():
			return errors.New("does not start")
		case <-ctx.Done():
			return fmt.Errorf("does not listen on %s", strings.Join(addresses, ", "))
		case <-time.After(2 * time.Millisecond):
		}
	}
}
