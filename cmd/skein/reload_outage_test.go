package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
)

// reloadingAgent applies one change at a reload. Its only server is seen as before, then waits for
// a check for five seconds, and is then seen as after.
type reloadingAgent struct {
	object        string
	before, after document.Seen
	reloaded      atomic.Pointer[time.Time]
}

func statusWith(seen document.Seen) document.Status {
	servers := []document.ServerStatus{{Seen: []document.Seen{seen}}, {State: document.ServerDisabled, Seen: []document.Seen{{Up: true}}}}
	return document.Status{Backends: []document.BackendStatus{{Name: "shop", UsedBy: []string{"web"}, Servers: servers}}}
}

func (a *reloadingAgent) respond(path string) ([]byte, error) {
	switch {
	case strings.Contains(path, "files"):
		a.reloaded.Store(new(time.Now()))
		before := statusWith(a.before)
		return json.Marshal(document.FilesReloaded{Files: []document.FileResult{{
			Served: before.ServingBackends(),
			State:  document.FileApplied, Committed: &document.Committed{}, Changes: []document.Change{{Kind: "change", Object: a.object}},
		}}})
	case strings.HasSuffix(path, "status"):
		seen := a.after
		if at := a.reloaded.Load(); at != nil && time.Since(*at) < 5*time.Second {
			seen = document.Seen{Up: true, Pending: true}
		}
		return json.Marshal(statusWith(seen))
	}
	return []byte("{}"), nil
}

// dial returns a connection for one request. The client notices any failure.
func (a *reloadingAgent) dial(context.Context) (net.Conn, error) {
	ours, theirs := net.Pipe()
	go func() {
		defer ours.Close()
		if r, err := http.ReadRequest(bufio.NewReader(ours)); err == nil {
			_, _ = io.Copy(io.Discard, r.Body)
			body, _ := a.respond(r.URL.Path)
			fmt.Fprintf(ours, "HTTP/1.0 200 OK\r\nContent-Type: application/json\r\n\r\n%s", body)
		}
	}()
	return theirs, nil
}

func TestAReloadExitsWith2IfItsChangeTakesABackendDown(t *testing.T) {
	up, down, unchecked := document.Seen{Up: true}, document.Seen{}, document.Seen{Up: true, Pending: true}
	for _, c := range []struct {
		object        string
		before, after document.Seen
		want          int
	}{
		{`backend "shop" server "s1"`, up, down, 2},
		{`backend "shop"`, up, down, 2},
		{`resolver`, up, down, 2},
		{`backend "shop"`, up, up, 0},
		{`backend "shop"`, up, unchecked, 0},
		{`backend "shop"`, down, down, 0},
		{`backend "shop"`, unchecked, down, 0},
		{`backend "new"`, up, down, 0},
	} {
		for _, format := range []string{"table", "json", "yaml", "name"} {
			synctest.Test(t, func(t *testing.T) {
				var out bytes.Buffer
				agent := &reloadingAgent{object: c.object, before: c.before, after: c.after}
				command := (&world{t: t}).cli(io.Discard, &out)
				command.Client = client.NewDial("agent", agent.dial)
				got := run(t.Context(), command, []string{"reload", "-o", format})
				if got != c.want || strings.Contains(out.String(), "no usable server in backend shop") != (got == 2) {
					t.Errorf("%+v, %s: exit %d\n%s", c, format, got, &out)
				}
			})
		}
	}
}
