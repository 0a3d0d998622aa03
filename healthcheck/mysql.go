package healthcheck

import (
	"context"
	"crypto/tls"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"

	"github.com/go-sql-driver/mysql"
)

// mysqlProbe logs in. Without a user it only connects, unnoticed by the server: MySQL and MariaDB
// count every accepted connection that does not end in a login, and in the end block the host or
// delay its logins.
func mysqlProbe(addr netip.AddrPort, t Target) probe {
	if t.Check.User == "" {
		return t.reachProbe(addr)
	}
	conf := mysql.NewConfig()
	conf.User, conf.Passwd, conf.DBName = t.Check.User, t.Check.Password, t.Check.Database
	conf.Addr, conf.Logger = addr.String(), &mysql.NopLogger{}
	secure, err := t.talkTLS(addr)
	if err != nil {
		return func(context.Context) (string, error) { return "", err }
	}
	var greeted, admitted bool // in this probe; in any probe
	conf.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, err := t.dialAs(ctx, addr)
		if err != nil {
			return nil, err
		}
		if secure != nil {
			conn = tls.Client(conn, secure)
		}
		return greetedConn{conn, &greeted}, nil
	}
	// The numbers of errors are the same in MySQL and MariaDB.
	const accessDenied, noSuchPlugin, passwordNeeded, insecureTransport = 1045, 1251, 1698, 3159
	return sparing(func(ctx context.Context) (string, error) {
		greeted = false
		c, err := loginMySQL(ctx, conf)
		var no *mysql.MySQLError
		// MariaDB 10 says only that access is denied, and so do all for an account with REQUIRE SSL.
		if errors.As(err, &no) && conf.TLS == nil && (no.Number == insecureTransport || no.Number == accessDenied && conf.Passwd != "") {
			withTLS := conf.Clone()
			// As the clients' mode PREFERRED. To leave without a login would count towards a block.
			withTLS.TLS, withTLS.AllowFallbackToPlaintext = &tls.Config{InsecureSkipVerify: true}, true
			c, err = loginMySQL(ctx, withTLS)
			if err == nil || no.Number == insecureTransport {
				conf = withTLS
			}
		}
		switch {
		case err == nil:
			admitted = true
		case conf.Passwd != "" || t.Check.Role != "":
		case errors.As(err, &no) && (no.Number == accessDenied || no.Number == noSuchPlugin || no.Number == passwordNeeded):
			return "", loginRefused{no.Message}
		case greeted && !admitted && ctx.Err() != nil: // connection_control delays refusals.
			return "", loginRefused{"the server delays the login"}
		}
		if err != nil {
			return "", err
		}
		defer c.Close()
		return askMySQL(ctx, c.(driver.QueryerContext), t.Check.Role)
	}, t.reachProbe(addr))
}

// greetedConn notes the first write, which follows the server's greeting.
type greetedConn struct {
	net.Conn
	greeted *bool
}

func (c greetedConn) Write(b []byte) (int, error) {
	*c.greeted = true
	return c.Conn.Write(b)
}

func loginMySQL(ctx context.Context, conf *mysql.Config) (driver.Conn, error) {
	connector, err := mysql.NewConnector(conf)
	if err != nil {
		return nil, err
	}
	return connector.Connect(ctx)
}

func askMySQL(ctx context.Context, c driver.QueryerContext, role string) (string, error) {
	// A node of Galera that has lost its cluster accepts logins, and refuses the queries of applications.
	ready, err := mysqlVariable(ctx, c, "SHOW GLOBAL STATUS LIKE 'wsrep_ready'")
	if ready == "OFF" { // It is also off in a MariaDB without Galera.
		var on string
		if on, err = mysqlVariable(ctx, c, "SHOW GLOBAL VARIABLES LIKE 'wsrep_on'"); on == "ON" {
			return "", errors.New("the Galera node is not ready for queries")
		}
	}
	if err != nil || role == "" {
		return "logged in", err
	}
	readOnly, err := mysqlVariable(ctx, c, "SHOW GLOBAL VARIABLES LIKE 'read_only'")
	switch {
	case err != nil:
		return "", err
	case readOnly == "OFF":
		return inRole("primary", role)
	}
	return inRole("standby", role)
}

// mysqlVariable returns the value in the first row of a SHOW, or "" if there is no row.
func mysqlVariable(ctx context.Context, c driver.QueryerContext, query string) (string, error) {
	rows, err := c.QueryContext(ctx, query, nil)
	if err != nil {
		return "", err
	}
	defer rows.Close()
	row := make([]driver.Value, 2)
	if len(rows.Columns()) != len(row) {
		return "", fmt.Errorf("the response to %s is malformed", query)
	}
	if err := rows.Next(row); err != nil && err != io.EOF {
		return "", err
	}
	value, _ := row[1].([]byte)
	return string(value), nil
}
