//go:build e2e

package web

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math"
	"math/big"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"golang.org/x/crypto/bcrypt"

	"github.com/skeinlb/skein/admin/dashboard"
	"github.com/skeinlb/skein/admin/web"
	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

// edge is the configuration that is in force when the browser comes.
const edge = `vip "public" {
  address = "192.0.2.10/24"
  prefer  = ["lb1", "lb2"]
}

vip "mail" {
  address = "192.0.2.25/24"
}

frontend "shop" {
  vip     = "public"
  http    = 80
  backend = "shop"

  route "old" {
    host     = "old.example.com"
    redirect = "https://www.example.com/"
  }
  route "api" {
    path  = "/api/*"
    split = { shop = 90, canary = 10 }
  }
}

frontend "mail" {
  vip     = "mail"
  tcp     = 25
  backend = "mail"
}

backend "shop" {
  check "http" { path = "/healthz" }
  server "web1" { address = "198.51.100.21:8080" }
  server "web2" { address = "198.51.100.22:8080" }
  server "web3" { address = "198.51.100.23:8080" }
}

backend "canary" {
  server "c1" {
    address         = "198.51.100.41:8080"
    max_connections = 100
  }
}

backend "mail" {
  server "mx1" { address = "198.51.100.31:25" }
  server "mx2" { address = "198.51.100.32:25" }
}
`

const password = "correct horse"

// scene is a cluster of three with a page at lb1.
type scene struct {
	*apitest.Cluster
	t     *testing.T
	where string // the page
	stop  func() // ends the node that shows it

	sent atomic.Int64 // bytes to browsers, with TLS
}

func newScene(t *testing.T, text string) *scene { return newSceneOf(t, text, "lb1", "lb2", "lb3") }

func newSceneOf(t *testing.T, text string, nodes ...string) *scene {
	s := &scene{Cluster: apitest.New(t, nodes...), t: t}
	s.apply(text, "the shop and the mail")
	s.Place(t, "public", "lb1")
	s.Place(t, "mail", "lb2")
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	for _, role := range state.UserRoles() {
		key, err := s.Nodes["lb1"].Options().Seal("key of the sessions of "+string(role), make([]byte, 32))
		if err != nil {
			t.Fatal(err)
		}
		s.Must(t, state.PutUser{Name: string(role), New: true, Role: role, Hash: string(hash), Key: key, By: "root@lb1", At: time.Now()})
	}
	s.busy("", "")
	s.serve()
	return s
}

// enter opens the page in a new browser, and logs a user in.
func (s *scene) enter(user string) *browser {
	s.t.Helper()
	b := newBrowser(s.t)
	b.do("open the page", chromedp.Navigate(s.where), chromedp.WaitVisible("#login-user"))
	b.login(user, password)
	b.arrive("Overview")
	return b
}

// apply puts a text in force.
func (s *scene) apply(text, message string) {
	s.t.Helper()
	s.send(document.ApplyRequest{Text: text, Message: message})
}

// applyOnTrial is apply for a revision that waits for its confirmation.
func (s *scene) applyOnTrial(text string) {
	s.t.Helper()
	s.send(document.ApplyRequest{Text: text, ConfirmSeconds: 3600})
}

func (s *scene) send(req document.ApplyRequest) {
	s.t.Helper()
	req.File, req.BasedOn = "edge.hcl", new(s.Nodes["lb1"].View().Revision.Number)
	if err := s.Client(s.t, "lb1").Apply(s.t.Context(), req, func(document.ApplyEvent) {}); err != nil {
		s.t.Fatal(err)
	}
}

// busy has all nodes report traffic that goes up and down, and one server down for a reason.
func (s *scene) busy(down, why string) {
	begin := time.Now()
	for _, n := range s.Nodes {
		n.Set(func(w *apitest.World) {
			w.Edit = func(r *document.NodeReport) {
				r.Page = "https://" + r.Name + ".example:7943/"
				wave := 1 + 0.3*math.Sin(time.Since(begin).Seconds()/3)
				for i := range r.Frontends {
					r.Frontends[i].Pace.Requests *= wave
					r.Frontends[i].Pace.P99Ms *= wave
					if p := &r.Frontends[i].Pace; r.Frontends[i].Mode == "http" {
						p.Failed, p.Responses = 0, document.StatusClasses{Status2xx: 0.97 * p.Requests, Status4xx: 0.03 * p.Requests}
					}
				}
				for i := range r.Servers {
					r.Servers[i].Pace.Responses = document.StatusClasses{Status2xx: 29, Status4xx: 1}
					if v := &r.Servers[i]; v.Backend+"/"+v.Server == down {
						v.Up, v.Why, v.Pace = false, why, document.Pace{}
					}
					if len(r.Backends) == 0 || r.Backends[len(r.Backends)-1].Backend != r.Servers[i].Backend {
						r.Backends = append(r.Backends, document.BackendReport{Backend: r.Servers[i].Backend})
					}
					b := &r.Backends[len(r.Backends)-1]
					b.Pace = b.Pace.With(r.Servers[i].Pace)
					if r.Servers[i].Up {
						b.Usable++
					}
					b.Healthy = new(b.Usable)
				}
			}
		})
	}
}

// serve shows the page as a node does, with a certificate that nobody knows.
func (s *scene) serve() {
	o := s.Nodes["lb1"].Options()
	o.Page, o.Dashboard = web.Handler(), new(dashboard.Dashboard)
	server := api.New(o)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		s.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	s.stop = func() { cancel(); all.Wait() }
	s.t.Cleanup(s.stop)
	all.Go(func() { server.Observe(ctx) })
	all.Go(func() {
		if err := server.ServePeople(ctx, countingListener{l, &s.sent}, &tls.Config{Certificates: []tls.Certificate{certificate(s.t)}}); err != nil {
			s.t.Error(err)
		}
	})
	s.where = fmt.Sprintf("https://%s/", l.Addr())
}

// countingListener counts the bytes that are written to its connections.
type countingListener struct {
	net.Listener
	sent *atomic.Int64
}

type countingConn struct {
	net.Conn
	sent *atomic.Int64
}

func (l countingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return countingConn{c, l.sent}, nil
}

func (c countingConn) Write(b []byte) (int, error) {
	c.sent.Add(int64(len(b)))
	return c.Conn.Write(b)
}

func certificate(t *testing.T) tls.Certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "lb1"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
	}
	der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// bad is edge with the shop's requests sent to where nothing answers.
func bad() string { return strings.ReplaceAll(edge, "198.51.100.2", "198.51.100.9") }
