package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/lab"
)

// patience bounds each wait for a process on the same machine.
const patience = time.Minute

// stand is a confined host with recording servers, on which one program after the other runs. So
// both have the same addresses and paths. In a scenario, the word DIR stands for dir.
type stand struct {
	world   *lab.World
	host    *lab.Host
	root    string // It is the only directory that programs can write to.
	dir     string // It lies below root, and each run begins with an empty one.
	servers *servers
	omitted map[string]bool // askAll leaves out the requests with these subjects.
}

func newStand() (_ *stand, err error) {
	s := new(stand)
	if s.world, err = lab.New(slog.New(slog.DiscardHandler)); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			s.close()
		}
	}()
	if s.root, err = os.MkdirTemp("/tmp", "skein-previous-"); err != nil {
		return nil, err
	}
	s.dir = s.root + "/run"
	if s.host, err = s.world.AddHost("lb"); err != nil {
		return nil, err
	}
	// skein serves only what all users may read.
	if err := errors.Join(os.Chmod(s.root, 0o755), s.host.Confine(s.root)); err != nil {
		return nil, err
	}
	s.servers, err = startServers(s.host, s.root)
	return s, err
}

func (s *stand) close() {
	if err := errors.Join(s.world.Close(), os.RemoveAll(s.root)); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
}

// privatePrefix begins the names of files that only their owner may read.
const privatePrefix = "private/"

// write replaces the files of the stand, and adds a certificate.
func (s *stand) write(files map[string]string) error {
	err := errors.Join(os.RemoveAll(s.dir), s.add("private/site.pem", s.servers.pem))
	for name, text := range files {
		err = errors.Join(err, s.add(name, text))
	}
	return err
}

func (s *stand) add(name, text string) error {
	path, mode := filepath.Join(s.dir, name), os.FileMode(0o644)
	if strings.HasPrefix(name, privatePrefix) {
		mode = 0o600
	}
	text = strings.NewReplacer("DIR/fpm.sock", s.root+"/fpm.sock", "DIR", s.dir).Replace(text)
	err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), mode))
	then := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC) // The time is in the ETag.
	return errors.Join(err, os.Chtimes(path, then, then))
}

func (s *stand) command(env []string, program string, args ...string) (*exec.Cmd, *bytes.Buffer) {
	cmd, output := lab.Command(program, args...), new(bytes.Buffer)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.dir, output, output
	cmd.Env = append([]string{"GOMAXPROCS=1", "GOGC=400", "PATH=/usr/bin:/bin", "HOME=" + s.dir, "TMPDIR=" + s.dir, "SKEIN_SOCKET=" + s.dir + "/data/skein.sock"}, env...)
	return cmd, output
}

// run runs a short program, and returns its output and its exit code.
func (s *stand) run(env []string, program string, args ...string) (output string, code int, err error) {
	cmd, out := s.command(env, program, args...)
	p, err := s.host.Start(cmd)
	if err != nil {
		return "", 0, err
	}
	select {
	case <-p.Done():
	case <-time.After(patience):
		p.Kill()
	}
	return out.String(), cmd.ProcessState.ExitCode(), nil
}

var warning = regexp.MustCompile(`(?m)warning: (.*)$`)

// check notes whether `skein check` accepts a file, and the warnings if it does.
func (s *stand) check(r release, env []string, seen observations, subject string, args ...string) (accepted bool, _ error) {
	output, code, err := s.run(env, r.skein, append([]string{"check"}, args...)...)
	seen[point{subject, statusAspect}] = fmt.Sprint("check exits with ", code)
	if code == 0 {
		for _, m := range warning.FindAllStringSubmatch(output, -1) {
			seen[point{subject, "warning " + strings.ReplaceAll(m[1], s.dir, "DIR")}] = "printed"
		}
	}
	if m := firstError.FindString(output); code != 0 && m != "" {
		seen[point{subject, errorAspect}] = m
	}
	return code == 0, err
}

var firstError = regexp.MustCompile(`: error: .*`)

// serve starts skein, and waits until it listens at one of the ports. It notes whether that has
// happened before the program's end, or before refused has returned true.
func (s *stand) serve(r release, env []string, seen observations, ports []string, refused func() bool, args ...string) (stop func(), serves bool, err error) {
	cmd, output := s.command(env, r.skein, args...)
	p, err := s.host.Start(cmd)
	if err != nil {
		return nil, false, err
	}
	stop = func() {
		p.Kill()
		if strings.Contains(output.String(), "\ngoroutine ") {
			seen[point{"the process", "panic"}] = "printed"
		}
	}
	for end := time.Now().Add(patience); !serves && time.Now().Before(end); {
		select {
		case <-p.Done():
			end = time.Now()
		case <-time.After(5 * time.Millisecond):
			serves = s.listens(ports)
		}
		if !serves && refused != nil && refused() {
			break
		}
	}
	seen[point{"the process", "serves"}] = fmt.Sprint(serves)
	return stop, serves, nil
}

// listens reports whether a port accepts. A program has opened all of them when it closes a
// connection at one.
func (s *stand) listens(ports []string) bool {
	for _, port := range ports {
		if c, err := s.host.Dial(context.Background(), "tcp", "127.0.0.1:"+port); err == nil {
			defer c.Close()
			_ = c.SetDeadline(time.Now().Add(time.Second))
			_, _ = c.Write([]byte("\x00\r\n\r\n\r\n"))
			_, _ = c.Read(make([]byte, 1))
			return true
		}
	}
	return false
}
