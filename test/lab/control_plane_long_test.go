//go:build e2e && long

package lab

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// controlPlane is etcd, kube-apiserver and skein on each of three hosts.
type controlPlane struct {
	*listed
	programs map[string]string
	servers  map[*fleet.Node]*lab.Process
	written  int
}

func (c *controlPlane) run(n *fleet.Node, program string, args ...string) *lab.Process {
	log, err := os.OpenFile(filepath.Join(n.Dir, program+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	c.must(err)
	defer log.Close()
	cmd := lab.Command(c.programs[program], args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = n.Dir, log, log
	p, err := n.Host.Start(cmd)
	c.must(err)
	return p
}

func (c *controlPlane) startEtcd(n *fleet.Node) {
	url := func(n *fleet.Node) string { return fmt.Sprintf("http://%v:2380", n.Host.Addr) }
	var all []string
	for _, o := range c.nodes {
		all = append(all, o.Name+"="+url(o))
	}
	c.run(n, "etcd", "--name", n.Name, "--listen-client-urls", "http://127.0.0.1:2379", "--advertise-client-urls", "http://127.0.0.1:2379",
		"--listen-peer-urls", url(n), "--initial-advertise-peer-urls", url(n), "--initial-cluster", strings.Join(all, ","))
}

func (c *controlPlane) startServer(n *fleet.Node) {
	c.servers[n] = c.run(n, "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir=certs", "--advertise-address="+n.Host.Addr.String(),
		"--token-auth-file=../tokens.csv", "--authorization-mode=RBAC", "--service-account-key-file=../sa.key",
		"--service-account-signing-key-file=../sa.key", "--service-account-issuer=https://test", "--service-cluster-ip-range=198.19.1.0/24")
}

// await has more patience than the lab, because an API server needs half a minute of a CPU to start.
func (c *controlPlane) await(what string, ok func() bool) {
	c.t.Helper()
	begin := time.Now()
	for ; !ok(); time.Sleep(250 * time.Millisecond) {
		if time.Since(begin) > 5*time.Minute {
			c.t.Fatalf("still not: %s", what)
		}
	}
	c.t.Logf("%s after %v", what, time.Since(begin).Round(100*time.Millisecond))
}

func (c *controlPlane) usable(servers int) {
	c.await(fmt.Sprint(servers, " servers are usable"), func() bool {
		st, err := c.nodes[0].Status(c.ctx)
		return err == nil && len(st.Backends) == 1 && st.Backends[0].Usable == servers && (servers < 3 || st.Verdict == document.OK)
	})
}

// call uses HTTP/1.1, whose clients send no pings that would end a dead watch.
func (c *controlPlane) call(method, query, body string, timeout time.Duration) (*http.Response, error) {
	req, err := http.NewRequestWithContext(c.ctx, method, fmt.Sprintf("https://%v:6443/api/v1/namespaces%s", vip, query), strings.NewReader(body))
	c.must(err)
	req.Header = http.Header{"Authorization": {"Bearer admin"}, "Content-Type": {"application/yaml"}}
	transport := &http.Transport{DialContext: c.client.Dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	return (&http.Client{Transport: transport, Timeout: timeout}).Do(req)
}

// create makes an object through the VIP, and returns its name.
func (c *controlPlane) create() (name string) {
	c.await("a write succeeds", func() bool {
		c.written++
		name = fmt.Sprintf("object-%d-x", c.written)
		resp, err := c.call("POST", "", "metadata: {name: "+name+"}", 5*time.Second)
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusCreated
	})
	return name
}

// kubeWatch collects the events of a watch.
type kubeWatch struct {
	text  atomic.Value
	ended atomic.Bool
}

func (w *kubeWatch) Write(b []byte) (int, error) {
	w.text.Store(fmt.Sprint(w.text.Load(), string(b)))
	return len(b), nil
}

func TestAControlPlaneBearsRestartsAndPowerLosses(t *testing.T) {
	c := &controlPlane{programs: find(t, "etcd", "kube-apiserver", "openssl"), listed: newListed(t, 3, ""), servers: map[*fleet.Node]*lab.Process{}}
	c.must(c.run(c.nodes[0], "openssl", "genrsa", "-out", "../sa.key", "2048").Err())
	c.write("tokens.csv", "admin,admin,1,system:masters\n")
	c.startAll(shown(t, "guides/kubernetes.md", "control-plane.hcl"))
	for _, n := range c.nodes {
		c.startEtcd(n)
	}
	for i, n := range c.nodes {
		c.usable(i)
		c.startServer(n)
	}
	for _, n := range c.nodes {
		c.usable(3)
		t.Logf("the API server of %s restarts", n.Name)
		c.servers[n].Stop(10 * time.Second)
		c.create()
		c.usable(2)
		c.startServer(n)
	}
	for _, n := range c.nodes {
		c.usable(3)
		watches := make([]kubeWatch, 12) // Each server gets some.
		for i := range watches {
			resp, err := c.call("GET", "?watch=1&resourceVersion=0", "", 0)
			c.must(err)
			if resp.StatusCode != http.StatusOK {
				t.Fatalf("a watch gets %s", resp.Status)
			}
			go func() { io.Copy(&watches[i], resp.Body); watches[i].ended.Store(true) }()
		}
		time.Sleep(3 * time.Second) // A holder reports the connections that have lasted.
		t.Logf("%s loses power", n.Name)
		c.must(n.Host.PowerOff())
		name, ended := c.create(), 0
		c.await("each watch has ended or shows the write", func() bool {
			ended = 0
			for i := range watches {
				if watches[i].ended.Load() {
					ended++
				} else if !strings.Contains(fmt.Sprint(watches[i].text.Load()), name) {
					return false
				}
			}
			return ended > 0
		})
		t.Logf("%d of %d watches have ended", ended, len(watches))
		c.must(n.Host.PowerOn())
		c.must(n.Start())
		c.startEtcd(n)
		c.usable(2)
		c.startServer(n)
	}
	c.usable(3)

	pod, err := os.ReadFile("../../packaging/static-pod.yaml")
	c.must(err)
	for _, object := range [][2]string{{"serviceaccounts", "metadata: {name: default}"}, {"pods?fieldValidation=Strict", string(pod)}} {
		resp, err := c.call("POST", "/kube-system/"+object[0], object[1], time.Minute)
		c.must(err)
		answer, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if resp.StatusCode != http.StatusCreated {
			t.Errorf("the static pod is refused: %s", answer)
		}
	}
}
