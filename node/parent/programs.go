package parent

import (
	"context"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/node/internal/host"
)

// The agent may set only these variables. Others, such as LD_PRELOAD, would let it choose the code.
var (
	// A value of these must not look like an option, because it may become an argument.
	nameVariables = []string{
		"SKEIN_EVENT", "SKEIN_NODE", "SKEIN_VIP", "SKEIN_INTERFACE", "SKEIN_ADDRESSES",
		"SKEIN_WITHOUT_MAJORITY", "SKEIN_FIRST", "SKEIN_CHECK", "SKEIN_BACKEND", "SKEIN_SERVER",
		"SKEIN_ADDRESS", "SKEIN_PORT", "SKEIN_ACTION", "SKEIN_ZONE", "SKEIN_RECORD",
		"HAPROXY_PROXY_NAME", "HAPROXY_SERVER_NAME", "HAPROXY_SERVER_ADDR", "HAPROXY_SERVER_PORT",
	}
	textVariables = []string{"SKEIN_WHY", "SKEIN_TEXT"}
)

func checkEnvironment(env []string) error {
	for _, variable := range env {
		key, value, _ := strings.Cut(variable, "=")
		isName := slices.Contains(nameVariables, key) && !strings.HasPrefix(value, "-")
		if !isName && !slices.Contains(textVariables, key) {
			return denied("a program cannot get the variable %.100q", variable)
		}
	}
	return nil
}

var interpreter = regexp.MustCompile(`^((ba|da|k|z)?sh|env|node|(python|perl|php|ruby)[0-9.]*)$`)

// checkCode returns an error if the user could change the program, the interpreter in its first
// line, or the script that a well-known interpreter gets.
func checkCode(user rights.Account, p config.Program) error {
	paths := []string{p.Command[0]}
	if name := host.Interpreter(p.Command[0]); name != "" {
		paths = append(paths, name)
	}
	if interpreter.MatchString(filepath.Base(p.Command[0])) {
		arguments := p.Command[1:]
		first := slices.IndexFunc(arguments, func(a string) bool {
			return !strings.HasPrefix(a, "-") && !interpreter.MatchString(a)
		})
		if first >= 0 && filepath.IsAbs(arguments[first]) {
			script, _, _ := strings.Cut(arguments[first], " ") // It may be the text after -c.
			paths = append(paths, script)
		}
	}
	for _, path := range paths {
		if err := checkUnchangeable(user, path); err != nil {
			return err
		}
	}
	return nil
}

// find returns the entry of node.hcl with a digest, if root may run it.
func (s *server) find(digest string) (program, error) {
	p, ok := s.policy.program(digest)
	if !ok {
		s.policy.reread()
		p, ok = s.policy.program(digest)
	}
	if !ok {
		return p, denied("%s has no such program, or the user %s can change that file", s.NodeFile, s.User.Name)
	}
	if err := host.Ready(p.Program); err != nil {
		return p, err
	}
	return p, checkCode(s.User, p.Program)
}

func (s *server) ready(digest string) error {
	_, err := s.find(digest)
	return err
}

func (s *server) run(ctx context.Context, q privsep.Request) (privsep.Reply, error) {
	if err := checkEnvironment(q.Env); err != nil {
		return privsep.Reply{}, err
	}
	p, err := s.find(q.Name)
	if err != nil {
		return privsep.Reply{}, err
	}
	if ctx.Err() != nil {
		return privsep.Reply{}, privsep.ErrUnavailable
	}
	r, err := host.Job{Program: p.Program, Env: q.Env, IsScript: p.isScript, IsHook: p.isHook, SplitOutput: q.SplitOutput}.Run(ctx)
	return privsep.Reply{Started: r.Started, Output: r.Output, Stdout: r.Stdout}, err
}
