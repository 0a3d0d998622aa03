package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"
)

// schemeAdmin begins the address of an admin port.
const schemeAdmin = "https://"

// defaultAdminPort is the one that the manual shows.
const defaultAdminPort = "7943"

// IsAdmin reports whether an address is that of an admin port, for NewAdmin.
func IsAdmin(address string) bool { return strings.HasPrefix(address, schemeAdmin) }

// NewAdmin returns a client of the admin port at address ("https://HOST[:PORT]") that shows a user's token. The port's certificate has to be good for
// HOST, and of an authority in roots; nil: of one that this host trusts.
func NewAdmin(address, token string, roots *x509.CertPool) (*Client, error) {
	return newAdmin(address, token, nil, roots)
}

// NewAdminWithCertificate is NewAdmin with a user's client certificate instead of a token.
func NewAdminWithCertificate(address string, cert tls.Certificate, roots *x509.CertPool) (*Client, error) {
	return newAdmin(address, "", []tls.Certificate{cert}, roots)
}

func newAdmin(address, token string, certs []tls.Certificate, roots *x509.CertPool) (*Client, error) {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" {
		return nil, fmt.Errorf("%q is not the address of an admin port, as https://lb1:7943 is", address)
	}
	port := u.Port()
	if port == "" {
		port = defaultAdminPort
	}
	at := net.JoinHostPort(u.Hostname(), port)
	d := tls.Dialer{Config: &tls.Config{MinVersion: tls.VersionTLS12, ServerName: u.Hostname(), RootCAs: roots, Certificates: certs, NextProtos: []string{"http/1.1"}}}
	c := NewDial(schemeAdmin+at, func(ctx context.Context) (net.Conn, error) { return d.DialContext(ctx, "tcp", at) })
	c.token = token
	return c, nil
}

// Roots reads the certificates that a client trusts: the cluster's CA, or the certificate of one node.
func Roots(file string) (*x509.CertPool, error) {
	pem, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the CA: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("read the CA: %s holds no certificate", file)
	}
	return roots, nil
}

// adminHint is what to do when an admin port cannot be asked.
func adminHint(err error) string {
	var unknown x509.UnknownAuthorityError
	var name x509.HostnameError
	switch {
	case errors.As(err, &unknown):
		return "copy cluster/ca.crt from the data_dir of a node, and name it with --ca-file"
	case errors.As(err, &name):
		return "use a name or an address that the certificate has"
	}
	return "does node.hcl there name that address in admin, and is the port open to this host?"
}
