package main

import (
	"bytes"
	"embed"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

//go:embed peers
var peerFiles embed.FS

func peerFile(name string) string {
	b, err := peerFiles.ReadFile("peers/" + name)
	if err != nil {
		panic(err) // it is part of this program
	}
	return string(b)
}

// service is what a proxy offers on a port: the same in all three.
type service int

const (
	web    service = iota // small answers
	bodies                // large ones, with HAProxy's splicing
	shop                  // routes and a cookie
	tcp
	bulk // large ones, in TCP mode
	tlsECDSA
	tlsRSA
	grpc   // over TLS, to a server without
	kept   // answers from memory
	coded  // compressed text
	static // files
	quic   // HTTP/3
)

// peer is one of the programs compared.
type peer struct {
	name string
	base int                 // its ports begin here
	as   map[service]service // services that it has no port of its own for
	not  []service           // that it does not have
	args func(dir string, threads int) []string

	program string // It is set for nginx, whose build says where its modules are.
}

func (p *peer) addr(s service) string {
	if other, ok := p.as[s]; ok {
		s = other
	}
	return fmt.Sprintf("127.0.0.1:%d", p.base+int(s))
}

const (
	originPort = 8000
	grpcPort   = 8001
	grpcBytes  = 128 // of each message
)

// programs are the binaries that are compared.
type programs struct{ skein, haproxy, nginx string }

// installed are the programs in PATH, or else Debian's, which are not in an ordinary user's PATH.
func installed(skein string) programs {
	find := func(name string) string {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
		return "/usr/sbin/" + name
	}
	return programs{skein: skein, haproxy: find("haproxy"), nginx: find("nginx")}
}

// peers returns the three, HAProxy first: it is what the others are held against.
func peers(of programs) []*peer {
	untuned := map[service]service{bodies: web, bulk: tcp}
	return []*peer{
		{name: "haproxy", base: 8100, not: append(withoutQUIC(of.haproxy, "-vv", "+QUIC"), static), args: func(string, int) []string {
			return []string{of.haproxy, "-db", "-f", "haproxy.cfg"}
		}},
		{name: "skein", base: 8200, as: untuned, args: func(string, int) []string {
			return []string{of.skein, "run", "skein.hcl", "--certificate", "ecdsa=ecdsa.pem", "--certificate", "rsa=rsa.pem"}
		}},
		{name: "nginx", program: of.nginx, base: 8300, as: untuned, not: withoutQUIC(of.nginx, "-V", "http_v3_module"), args: func(dir string, threads int) []string {
			return []string{of.nginx, "-p", dir, "-e", "stderr", "-c", filepath.Join(dir, "nginx.conf"), "-g",
				fmt.Sprintf("user root; worker_processes %d;", threads)}
		}},
	}
}

// withoutQUIC returns the service for HTTP/3 if a program was built without it, as Debian's are.
func withoutQUIC(program, flag, feature string) []service {
	if said, _ := exec.Command(program, flag).CombinedOutput(); bytes.Contains(said, []byte(feature)) {
		return nil
	}
	return []service{quic}
}

// files is the configuration of every peer for the rows, by peer and file.
func files() map[string]map[string]string {
	return map[string]map[string]string{
		"haproxy": {"haproxy.cfg": peerFile("haproxy.cfg")},
		"skein":   {"skein.hcl": peerFile("skein.hcl")},
		"nginx":   {"nginx.conf": peerFile("nginx.conf")},
	}
}

// prepare writes a peer's files into a directory of its own, with the certificates, and returns the command.
func (p *peer) prepare(dir string, files, certs map[string]string, threads int) (*exec.Cmd, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	all := maps.Clone(files)
	for name, text := range all {
		if !slices.Contains(p.not, quic) {
			all[name] = strings.ReplaceAll(text, "#quic ", "")
		}
	}
	maps.Copy(all, certs)
	args := p.args(dir, threads)
	if conf, ok := all["nginx.conf"]; ok {
		all["nginx.conf"] = strings.ReplaceAll(conf, "%stream%", streamModule(p.program))
	}
	if conf, ok := all["skein.hcl"]; ok {
		all["skein.hcl"] = strings.ReplaceAll(conf, "%dir%", dir)
	}
	if err := writeContent(filepath.Join(dir, "content")); err != nil {
		return nil, err
	}
	for name, content := range all {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			return nil, err
		}
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "THREADS="+strconv.Itoa(threads), "DIR="+dir)
	return cmd, nil
}

// writeContent makes the directory that is served, of files that everybody may read.
func writeContent(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, fmt.Sprintf("b%d", kb64)), bytes.Repeat([]byte("x"), kb64), 0o644)
}

// streamModule is where an nginx has its module for TCP: each build says its own directory.
func streamModule(nginx string) string {
	said, _ := exec.Command(nginx, "-V").CombinedOutput()
	argument := func(name string) string {
		_, after, _ := strings.Cut(string(said), "--"+name+"=")
		value, _, _ := strings.Cut(after, " ")
		return strings.TrimSpace(value)
	}
	dir := argument("modules-path")
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(argument("prefix"), dir)
	}
	return filepath.Join(dir, "ngx_stream_module.so")
}

// needed are the services that a peer must offer before it is measured.
var needed = []service{web, shop, tcp, tlsECDSA, tlsRSA, grpc, kept, coded, static}

func (s service) String() string {
	return strings.Fields("web bodies shop tcp bulk tls tls-rsa grpc kept coded static http3")[s]
}
