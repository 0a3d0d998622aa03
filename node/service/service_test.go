package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/node/parent"
)

const serviceUID = 990

// fakeHost has an installed, active unit and a user skein. It records what would need root.
type fakeHost struct {
	Host
	t          *testing.T
	node       *config.Node
	env        map[string]string
	properties string
	dataOwner  int
	agent      int   // the user of the running agent; -1: none runs
	pathError  error // why the user cannot use the paths
	calls      []string
}

var quiet = slog.New(slog.DiscardHandler)

func newFakeHost(t *testing.T) *fakeHost {
	dir, err := os.MkdirTemp("", "lb") // The path of a socket has to be short.
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	h := &fakeHost{
		t: t, env: map[string]string{}, agent: -1,
		properties: "LoadState=loaded\nActiveState=active\nProtectHome=yes\nEnvironmentFiles=" + EnvironmentFile,
	}
	record := func(format string, args ...any) error {
		h.calls = append(h.calls, fmt.Sprintf(format, args...))
		return nil
	}
	h.File, h.UsualDir = dir+"/node.hcl", dir+"/usual"
	h.system = &system{
		isRoot: true, environmentFile: dir + "/default",
		getenv: func(name string) string { return h.env[name] },
		systemctl: func(ctx context.Context, args ...string) (string, error) {
			if args[0] == "show" || ctx.Err() != nil {
				return h.properties, ctx.Err()
			}
			return "", record("%s", args[0])
		},
		agentUID: func(string) (int, error) {
			if h.agent < 0 {
				return 0, fs.ErrNotExist
			}
			return h.agent, nil
		},
		lookup: func(name string) (rights.Account, error) {
			uid, exists := map[string]int{"root": 0, "skein": serviceUID}[name]
			if !exists {
				return rights.Account{}, errors.New("no user " + name)
			}
			return rights.Account{Name: name, UID: uid}, nil
		},
		has:         func(rights.Set) bool { return true },
		keep:        func(rights.Set) error { return record("keep") },
		become:      func(a rights.Account, _ rights.Set, _, _ []string) error { return record("become %s", a.Name) },
		lock:        func() error { return nil },
		owner:       func(string) int { return h.dataOwner },
		checkStart:  func(parent.Options, *config.Node) error { return h.pathError },
		checkSwitch: func(parent.Options, *config.Node, ...*config.Config) error { return h.pathError },
		giveData:    func(_ string, a rights.Account) error { return record("give %s", a.Name) },
		separate: func(o parent.Options, _ *config.Node) error {
			return cmp.Or(h.pathError, record("separate %s", o.User.Name))
		},
	}
	h.write(h.File, fmt.Sprintf("name = \"lb1\"\nadvertise = \"127.0.0.1\"\ndata_dir = %q\n", dir))
	h.node, _ = h.Read()
	return h
}

func (h *fakeHost) write(path, text string) {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		h.t.Fatal(err)
	}
}

// setUser writes the environment file, and passes it on as systemd does.
func (h *fakeHost) setUser(name, fallback string) {
	h.env[rights.UserEnv], h.env[parent.FallbackEnv] = name, fallback
	h.write(h.system.environmentFile, rights.UserEnv+"="+name+"\n"+parent.FallbackEnv+"="+fallback)
}

// result returns the error's text, or else the calls.
func (h *fakeHost) result(err error) string {
	if err != nil {
		return err.Error()
	}
	return strings.Join(h.calls, ", ")
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}
