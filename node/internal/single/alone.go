package single

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/base/durable"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// Alone is the Switch of a process without a cluster. A file takes the place of the log.
type Alone struct {
	*Switch
	file string // Without one, choices end with the process.

	mu    sync.Mutex // It is held while views is changed.
	views watch.Value[*state.View]
}

// NewAlone reads the choices of the last process from file.
func NewAlone(log *slog.Logger, plane Plane, file string) (*Alone, error) {
	const name = "this process"
	a := &Alone{file: file}
	v := &state.View{Cluster: state.Cluster{Level: state.Level}, Nodes: []state.Node{{Name: name, Role: state.Balancer}}}
	if file != "" {
		b, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(b, &v.Choices)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("read the chosen servers: %w; delete %s to choose the first healthy ones", err, file)
		}
	}
	for _, c := range v.Choices {
		v.Index = max(v.Index, c.Epoch.Index)
	}
	a.views.Set(v)
	a.Switch = New(Options{
		Node: name, Log: log, Plane: plane, Views: &a.views, Propose: a.record,
		Leads:  func() (bool, <-chan struct{}) { return true, nil },
		Voters: func() ([]string, <-chan struct{}) { return []string{name}, nil },
	})
	return a, a.loadRoles()
}

func (a *Alone) rolesFile() string { return filepath.Join(filepath.Dir(a.file), "roles.json") }

// loadRoles reads the roles of the last process. A process without a cluster takes no commands, so
// its operator releases a replaced primary by deleting them.
func (a *Alone) loadRoles() error {
	if a.file == "" {
		a.primaries.hint = func(healthcheck.Key) string { return "give those up by restarting skein" }
		return nil
	}
	a.primaries.hint = func(healthcheck.Key) string { return "give those up: stop skein, and delete " + a.rolesFile() }
	var stored map[string]roles
	b, err := os.ReadFile(a.rolesFile())
	if err == nil {
		err = json.Unmarshal(b, &stored)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the roles of the databases: %w; delete %s to use any primary", err, a.rolesFile())
	}
	a.primaries.restore(stored)
	return nil
}

func (a *Alone) storeRoles(all map[string]roles) {
	if a.file == "" || all == nil {
		return
	}
	b, _ := json.Marshal(all) // Its types cannot fail.
	if err := durable.WriteFile(a.rolesFile(), b, 0o600); err != nil {
		a.opts.Log.Error("the roles of the databases will not survive a restart", "why", err)
	}
}

// Run is Switch.Run for the configurations that the plane serves.
func (a *Alone) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	a.configure(a.opts.Plane.Served().Get())
	wg.Go(func() { a.opts.Plane.Served().Each(ctx, a.configure) })
	wg.Go(func() { a.primaries.roles.Each(ctx, a.storeRoles) })
	return a.Switch.Run(ctx)
}

func (a *Alone) configure(c *config.Config) {
	if c == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	v := *a.views.Get()
	v.Config, v.Scope.Singles = c, state.SinglesOf(c)
	a.views.Set(&v)
}

// record applies a command. A choice that cannot be stored is used all the same.
func (a *Alone) record(_ context.Context, cmd state.Command) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	v, result := a.views.Get().WithChoice(cmd)
	if err := result.Err(); err != nil {
		return err
	}
	if a.file != "" {
		b, _ := json.Marshal(v.Choices) // Its types cannot fail.
		if err := durable.WriteFile(a.file, b, 0o600); err != nil {
			a.opts.Log.Error("the server selection will not survive a restart", "why", err)
		}
	}
	a.views.Set(v)
	return nil
}
