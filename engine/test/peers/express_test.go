//go:build e2e

// Package peers_test runs the engine in front of real application servers.
package peers_test

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
)

func TestMain(m *testing.M) { kit.Main(m) }

// application responds with the name of the user who asks, under the headers that the query names.
// Express adds its ETag, and answers conditional requests itself.
const application = `
const app = require("express")();
app.get("/admin/users", (q, r) => r.send("all users"));
app.get("/account", (q, r) => {
	if (q.get("x-crash")) return q.socket.destroy();
	const user = /ann|ben/.exec([q.get("x-api-key"), q.get("authorization"), q.get("cookie")].join());
	if (!user) return r.status(401).send("who are you?");
	if (q.query.control) r.set("Cache-Control", q.query.control);
	if (q.query.dated) r.set("Last-Modified", "Mon, 01 Jan 2024 00:00:00 GMT");
	r.send("account of " + user[0]);
});
const server = app.listen(0, "127.0.0.1", () => console.log("127.0.0.1:" + server.address().port));
`

func startExpress(t *testing.T) net.Addr {
	const modules = "/usr/share/nodejs"
	if _, err := os.Stat(modules + "/express"); err != nil {
		t.Skip("needs Debian's node-express")
	}
	node := exec.CommandContext(t.Context(), "node", "-e", application)
	node.Env, node.Stderr = append(os.Environ(), "NODE_PATH="+modules), os.Stderr
	out, err := node.StdoutPipe()
	if err == nil {
		err = node.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Wait() }) // The test's context has killed it.
	line, _ := bufio.NewReader(out).ReadString('\n')
	address, err := net.ResolveTCPAddr("tcp", strings.TrimSpace(line))
	if err != nil || line == "" {
		t.Fatalf("node has printed %q: %v", line, err)
	}
	return address
}

// Two users and a stranger ask for their accounts through a cache, while the server sometimes
// fails. None gets another's response, unless the server has permitted that.
func TestTheCacheSharesOnlyWhatExpressPermits(t *testing.T) {
	server := startExpress(t)
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.Caching(port, "", server) })
	c, shared := kit.PlainClient(t), 0
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		pick := func(from ...string) string { return from[rng.IntN(len(from))] }
		login := pick("X-Api-Key", "Authorization", "Cookie")
		control := pick("", "", "no-cache", "max-age=0", "must-revalidate", "max-age=0, must-revalidate", "stale-if-error=60",
			"private, max-age=60", "max-age=60", "max-age=60, must-revalidate", "public", "s-maxage=60")
		hasLifetime := strings.HasPrefix(control, "max-age=60") && login != "Authorization"
		permitted := hasLifetime || control == "public" || control == "s-maxage=60"
		path := fmt.Sprintf("/account?seed=%d&control=%s&dated=%s", seed, url.QueryEscape(control), pick("", "1"))
		for range 8 {
			user := pick("ann", "ben", "stranger")
			fields := []string{login, "key=" + user}
			if user == "stranger" {
				fields = nil
			}
			if control := pick("", "max-stale", "stale-if-error=600", "only-if-cached, max-stale"); control != "" {
				fields = append(fields, "Cache-Control", control)
			}
			if rng.IntN(5) == 0 {
				fields = append(fields, "X-Crash", "1")
			}
			_, _, body := kit.Fetch(t, c, r, "GET", path, fields...)
			if owner, is := strings.CutPrefix(body, "account of "); is && owner != user {
				if !permitted {
					t.Fatalf("%s with %q got the %s from %s", user, fields, body, path)
				}
				shared++
			}
		}
	}
	if shared == 0 {
		t.Error("the cache has shared nothing, so the test shows nothing")
	}
}

func TestExpressServesNoGuardedPageInAnotherCase(t *testing.T) {
	server := startExpress(t)
	kit.ProbeEveryVersion(t, `rule "/admin/*" { auth = "staff" }`, kit.Staff, server, []kit.Probe{
		{Request: "/ADMIN/users", Fields: kit.LoggedIn, Want: "200 all users"},
		{Request: "/ADMIN/users", Want: "401"},
		{Request: "/Admin/Users/", Want: "401"},
	})
}
