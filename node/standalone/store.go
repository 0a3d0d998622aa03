package standalone

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/durable"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// store keeps ordered certificates in a directory. It is the state machine of a cluster, with a
// snapshot after each command in place of a log.
type store struct {
	dir     string
	machine *state.Machine
	seal    cert.SealKey
	lock    *os.File // It keeps other processes out of the directory.

	mu    sync.Mutex // It is held while a command is applied and stored.
	index uint64
}

// openStore opens or creates the directory.
func openStore(dir, node string) (*store, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	s := &store{dir: dir, machine: state.New()}
	var err error
	if s.lock, err = os.OpenFile(s.path("lock"), os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		return nil, err
	}
	if err = syscall.Flock(int(s.lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		err = fmt.Errorf("another process uses %s: %w", dir, err)
	}
	if err == nil {
		err = s.load(node)
	}
	if err != nil {
		return nil, errors.Join(err, s.lock.Close())
	}
	return s, nil
}

func (s *store) path(name string) string { return filepath.Join(s.dir, name) }

// load reads the stored state, or creates a new one.
func (s *store) load(node string) error {
	key, err := os.ReadFile(s.path("seal.key"))
	if errors.Is(err, fs.ErrNotExist) {
		key = cert.NewSealKey()
		err = durable.WriteFile(s.path("seal.key"), key, 0o600)
	}
	if err != nil {
		return err
	}
	s.seal = key
	f, err := os.Open(s.path("state"))
	if errors.Is(err, fs.ErrNotExist) {
		return s.propose(context.Background(), state.Found{
			ClusterID: "none", Gossip: make([]byte, 32), Heartbeat: make([]byte, 32), At: time.Now(), Level: state.Level, // The keys are not used.
			Node: state.Node{Name: node, Advertise: netip.AddrPortFrom(netip.IPv6Loopback(), config.DefaultPort), Role: state.Balancer, Fingerprint: "none"},
		})
	} else if err != nil {
		return err
	}
	defer f.Close()
	if err := s.machine.Restore(f); err != nil {
		return fmt.Errorf("%s: %w", f.Name(), err)
	}
	s.index = s.machine.Views().Get().Index
	return nil
}

// propose applies a command and stores the new state.
func (s *store) propose(_ context.Context, c state.Command) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.index++
	said, ok := s.machine.Apply(s.index, state.Encode(c)).([]byte)
	if !ok {
		return fmt.Errorf("%T is refused", c)
	}
	r, err := state.DecodeResult(said)
	if err == nil {
		err = r.Err()
	}
	if err != nil {
		return err
	}
	now, err := s.machine.Snapshot()
	if err != nil {
		return err
	}
	defer now.Release()
	return durable.Replace(s.path("state"), 0o600, now.Persist)
}

// configure stores c, which names the certificates to order.
func (s *store) configure(c *config.Config) error {
	v := s.machine.Views().Get()
	if string(v.Revision.Text) == string(c.Text) && v.ConfigError == nil {
		return nil
	}
	return s.propose(context.Background(), state.SetConfig{Text: c.Text, Scope: state.Scope{Managed: c.WithMapCertificates(config.AsWritten).Managed()}, At: time.Now(), BasedOn: v.Revision.Number})
}

func (s *store) close() error { return s.lock.Close() }

// LocalRoot reads the root of the local authority from a data directory, which may be in use.
func LocalRoot(dir string) (state.Managed, error) {
	f, err := os.Open(filepath.Join(dir, "state"))
	if err != nil {
		return state.Managed{}, err
	}
	defer f.Close()
	machine := state.New()
	if err := machine.Restore(f); err != nil {
		return state.Managed{}, fmt.Errorf("%s: %w", f.Name(), err)
	}
	root, made := machine.Views().Get().LocalRoot()
	if !made {
		return root, fmt.Errorf("%s has no root certificate of the internal CA", dir)
	}
	return root, nil
}
