package main

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"slices"

	"github.com/skeinlb/skein/test/bench/load"
)

// closingPort has the server of serveClosing.
const closingPort = 8004

// hybridName is the name under which that server has ML-KEM.
const hybridName = "hybrid.example"

// classicGroups are the key exchanges of programs without ML-KEM, in OpenSSL's order.
var classicGroups = []tls.CurveID{tls.X25519, tls.CurveP256, tls.CurveP384}

// upstreamOpenSSL gives the peers the defaults of their library, which a host's openssl.cnf may
// change.
var upstreamOpenSSL = []string{"OPENSSL_CONF=/dev/null"}

// serveClosing answers one request on each connection, with the group of its handshake. Like
// OpenSSL 3.0, it lacks ML-KEM, and takes a group for which the proxy has sent a key share.
func serveClosing([]string) error {
	files, err := certificates()
	if err != nil {
		return err
	}
	pair, err := tls.X509KeyPair([]byte(files["ecdsa.pem"]), []byte(files["ecdsa.pem"]))
	if err != nil {
		return err
	}
	server := http.Server{
		Addr: loopback(closingPort).String(), ErrorLog: log.New(io.Discard, "", 0),
		TLSConfig: &tls.Config{Certificates: []tls.Certificate{pair}, CurvePreferences: classicGroups},
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Group", r.TLS.CurveID.String())
			_, _ = w.Write(make([]byte, 2000))
		}),
	}
	server.TLSConfig.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if hello.ServerName != hybridName {
			return nil, nil
		}
		return &tls.Config{Certificates: []tls.Certificate{pair}}, nil
	}
	server.SetKeepAlivesEnabled(false)
	return server.ListenAndServeTLS("", "")
}

// handshakeRows returns the rows in which each request costs a handshake whose group the proxy
// chooses. skein's default differs from that of the peers only towards servers.
func handshakeRows() []realRow {
	toServers := realRow{
		name: "TLS to servers that close", server: loopback(closingPort).String(), scheme: "https",
		job: visits(200, 2000, "/"), group: groupToServer, environment: upstreamOpenSSL,
		sites: map[string]snippets{
			"skein":   {site: "tls { verify = false }"},
			"haproxy": {site: "default-server ssl verify none"},
			"nginx":   {site: "proxy_ssl_protocols TLSv1.3;"},
		},
	}
	visitors := realRow{
		name: "new visitors with TLS 1.2", group: groupOfVisitor, environment: upstreamOpenSSL,
		job: load.Job{
			Conns: 8, Rate: 200, Close: true, Want: 128, Requests: [][]byte{[]byte(get("/b128", "Connection: close"))},
			Offer: load.Offer{Version: tls.VersionTLS12, Groups: classicGroups},
		},
		sites: map[string]snippets{"skein": {}, "haproxy": {}, "nginx": {site: "ssl_protocols TLSv1.2;"}},
	}
	sameGroup := toServers
	sameGroup.name += ", at the same group"
	sameGroup.environment = append(slices.Clip(upstreamOpenSSL), "GODEBUG=tlsdemote256ecc=0")
	hybrid := toServers
	hybrid.name += ", with ML-KEM"
	hybrid.sites = maps.Clone(toServers.sites)
	hybrid.sites["skein"] = snippets{site: fmt.Sprintf("tls {\nverify = false\nname = %q\n}", hybridName)}
	return []realRow{toServers, sameGroup, hybrid, visitors}
}

// usedGroup sends one request, and returns the group of the handshake that the row measures.
func (r realRow) usedGroup(p *peer) (string, error) {
	client := http.Client{Transport: &http.Transport{TLSClientConfig: r.job.Offer.Config(), DisableKeepAlives: true}}
	request, err := http.NewRequest(http.MethodGet, "https://"+p.addr(tlsECDSA)+"/b128", nil)
	if err != nil {
		return "", err
	}
	request.Host = "www.example.com"
	response, err := client.Do(request)
	if err != nil {
		return "", fmt.Errorf("ask for the group: %w", err)
	}
	return r.group(response), response.Body.Close()
}

func groupToServer(r *http.Response) string  { return r.Header.Get("X-Group") }
func groupOfVisitor(r *http.Response) string { return r.TLS.CurveID.String() }
