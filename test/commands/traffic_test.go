//go:build e2e

package commands_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
)

// promises are what successful commands have reported, and no later one has taken back. An empty
// one is unknown.
type promises struct {
	secret, page string
	serial       int64
	office       []string // `list add` has taken these addresses.
	banned       []string
}

const anyClient = "192.0.2.99"

type response struct {
	status int // It is 0 without a response.
	body   string
}

func (a *agent) dial(from, port string) (c net.Conn, err error) {
	err = a.host.Run(func() error {
		c, err = (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).Dial("tcp", "127.0.0.1:"+port)
		return err
	})
	return c, err
}

// slowest bounds a request that no promise depends on, such as one to a server of another protocol.
const slowest = time.Second

func (a *agent) fetch(host, path, from string) response {
	c := &http.Client{Timeout: slowest, Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return a.dial(from, "80")
	}}}
	p, err := c.Get("http://" + host + path)
	if err != nil {
		return response{}
	}
	defer p.Body.Close()
	body, _ := io.ReadAll(p.Body)
	return response{p.StatusCode, string(body)}
}

// handshake returns the serial number of the certificate at a port, or 0.
func (a *agent) handshake(name, port string) int64 {
	plain, err := a.dial(anyClient, port)
	if err != nil {
		return 0
	}
	defer plain.Close()
	_ = plain.SetDeadline(time.Now().Add(slowest))
	c := tls.Client(plain, &tls.Config{ServerName: name, InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}})
	if c.Handshake() != nil {
		return 0
	}
	return c.ConnectionState().PeerCertificates[0].SerialNumber.Int64()
}

// sendTraffic uses every entry of the maps, and demands what the commands have promised.
func (a *agent) sendTraffic() {
	var hosts document.MapDocument
	a.get("/v1/maps/hosts", &hosts)
	var servers document.ServerList
	a.get("/v1/servers", &servers)
	for _, key := range mapKeys {
		a.fetch(key, "/", anyClient)
		a.handshake(key, "8443")
	}
	a.await("a backend of the split", func() bool { return a.fetch("www.test", "/canary", anyClient).status == 200 })
	for _, k := range hosts.Keys {
		if k.Backend == "plain" {
			a.await("the entry of "+k.Key, func() bool { return strings.HasPrefix(a.fetch(k.Key, "/", anyClient).body, "9003") })
		}
	}
	a.await("the site's certificate", func() bool {
		serial := a.handshake("www.test", "443")
		return serial != 0 && (a.serial == 0 || serial == a.serial)
	})
	a.await("the secret "+a.secret, func() bool {
		got := a.fetch("www.test", "/secret", anyClient)
		return got.status == 200 && strings.HasSuffix(got.body, a.secret)
	})
	a.await("the page "+a.page, func() bool { return strings.HasSuffix(a.fetch("www.test", "/gone", anyClient).body, a.page) })
	var bans document.Bans // A restore leaves those that are newer than its backup.
	a.get("/v1/bans", &bans)
	for _, client := range a.office {
		if !slices.ContainsFunc(bans.Bans, func(b document.Ban) bool { return b.Client == client }) {
			a.await("the admission of "+client, func() bool { return a.fetch("www.test", "/office", client).status == 204 })
		}
	}
	for _, client := range a.banned {
		a.await("the ban of "+client, func() bool { return a.fetch("www.test", "/secret", client).status != 200 })
	}
	a.wantOnlyEnabledServers(servers.Servers)
	if a.panicked() != nil {
		a.fail("the agent has panicked")
	}
}

// wantOnlyEnabledServers demands that a round of requests reaches only the servers that take them.
func (a *agent) wantOnlyEnabledServers(servers []document.ServerStatus) {
	var enabled []string
	for _, s := range servers {
		if s.Backend == "shop" && s.State != document.ServerDrain && s.State != document.ServerDisabled && s.Weight > 0 {
			enabled = append(enabled, strings.TrimPrefix(s.Address, "127.0.0.1:"))
		}
	}
	a.await(fmt.Sprint("requests only to ", enabled), func() bool {
		for range 3 {
			got := a.fetch("www.test", "/", anyClient)
			port, _, _ := strings.Cut(got.body, " ")
			if !slices.Contains(enabled, port) && (enabled != nil || got.status != 503) {
				return false
			}
		}
		return true
	})
}
