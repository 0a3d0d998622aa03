package node

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/nodefile"
)

// ErrStartOver ends a node whose host has to go through AwaitCluster again.
var ErrStartOver = cluster.ErrStartOver

// AwaitCluster returns the completed node.hcl as soon as this host is a member and has its address.
// Until then it follows changes of that file and of the secret, and each new reason for the wait
// goes to the log, to waits, and to callers of the agent's socket.
func AwaitCluster(ctx context.Context, file string, conf *config.Node, log *slog.Logger, waits func(why string)) (*config.Node, error) {
	if own := *conf; len(conf.Members) == 0 || hasData(conf) && nodefile.Complete(&own) == nil {
		return &own, nil
	}
	if !hasData(conf) {
		if _, err := nodefile.Roster(conf); err != nil {
			return nil, err
		}
	}
	w := waiter{file: file, log: log, waits: waits}
	w.why.Set("contacting the members")
	stop, err := w.serve(conf.DataDir)
	if err != nil {
		return nil, err
	}
	defer stop()
	for {
		conf, err := w.attempt(ctx)
		switch {
		case conf != nil:
			return conf, nil
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case err != nil:
			w.report(err.Error())
			watch.Next(ctx, time.After(250*time.Millisecond))
		}
	}
}

// hasData also counts damaged data, of which Open reports the way out.
func hasData(conf *config.Node) bool {
	_, err := cluster.MemberName(ClusterDir(conf))
	return !errors.Is(err, cluster.ErrNoCluster)
}

// waiter is an agent before its host is a member.
type waiter struct {
	file  string
	log   *slog.Logger
	waits func(string)
	why   watch.Value[string]
}

func (w *waiter) report(why string) {
	if why != w.why.Get() {
		w.why.Set(why)
		w.log.Info("waiting to join the cluster", "why", why)
		w.waits(why)
	}
}

// read returns either the file of a member, or the host as an applicant.
func (w *waiter) read() (member *config.Node, a cluster.Applicant, err error) {
	conf, err := nodefile.Read(w.file)
	if err != nil {
		return nil, a, err
	}
	unnamed, isMember := conf.Name == "", hasData(conf)
	if err := nodefile.Complete(conf); err != nil {
		return nil, a, err
	}
	if isMember || len(conf.Members) == 0 {
		return conf, a, nil
	}
	a.Newcomer = newcomer(conf)
	if unnamed {
		a.SpareName = nodefile.AddressName(conf.Advertise)
	}
	a.Roster, err = nodefile.Roster(conf)
	return nil, a, err
}

// attempt returns the file of a member. Otherwise it runs until the host is one, or a file changes.
func (w *waiter) attempt(ctx context.Context) (*config.Node, error) {
	member, read, err := w.read()
	if member != nil || err != nil {
		return member, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	a := read
	a.Log, a.Waits = w.log, func(why string) {
		w.report(why)
		if _, now, _ := w.read(); !reflect.DeepEqual(now, read) {
			cancel()
		}
	}
	if err := cluster.Form(ctx, a); ctx.Err() == nil {
		return nil, err
	}
	return nil, nil
}

// serve answers every request at the agent's socket with the reason for the wait.
func (w *waiter) serve(dir string) (stop func(), err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	l, err := api.Listen(filepath.Join(dir, SocketName))
	if err != nil {
		return nil, err
	}
	server := &http.Server{ReadHeaderTimeout: 5 * time.Second, Handler: http.HandlerFunc(func(rw http.ResponseWriter, _ *http.Request) {
		e := &document.Error{
			Code: document.CodeNoQuorum, Forming: true, Message: "this host is waiting to join the cluster: " + w.why.Get(),
			Hint: "it retries automatically. Start skein on the other hosts in members, with the same secret, and open 7940/tcp between them",
		}
		rw.Header().Set("Content-Type", "application/json")
		rw.WriteHeader(e.Status())
		_ = json.NewEncoder(rw).Encode(e) // The caller has gone.
	})}
	server.SetKeepAlivesEnabled(false)
	done := make(chan struct{})
	go func() { defer close(done); _ = server.Serve(l) }()
	return func() { l.Close(); <-done }, nil
}

// rosterAlarms are about hosts that cannot join by the secret.
func (n *Node) rosterAlarms(as *fact.Set) {
	hosts, retired := n.cluster.RefusedHosts()
	for _, host := range slices.SortedFunc(maps.Keys(hosts), netip.Addr.Compare) {
		as.Add(fact.HostRefused, host.String(), "fix the reported error; the host retries automatically", "the host %v cannot join: %v", host, hosts[host])
	}
	for _, gone := range n.cluster.Delisted() {
		hint := "stop it, and start or reload all hosts of the new list. " +
			"With balance = \"single\" or without_majority = \"stop\": `skein node remove " + gone.Name + "`"
		as.Add(fact.NodeDelisted, gone.Name, hint, "%s (%v) is no longer in members, and still belongs to the cluster", gone.Name, gone.Advertise.Addr())
	}
	if err := n.local.rosterError.Get(); err != nil {
		as.Add(fact.SecretUnusable, "", "correct it, then `skein reload` there", "no host can join here: %v", err)
	} else if retired {
		as.Add(fact.SecretUnusable, "", "write a new secret into secret_file on all hosts, then `skein reload` on each",
			"no host can join here: the secret is older than the last `skein cluster rotate`")
	}
}
