package healthcheck

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/skeinlb/skein/config"
)

// askMySQL logs in to the end. Whoever goes away in the middle is counted, and one day the server lets nobody in from this host (max_connect_errors).
// A user that there is not is refused, and that is an answer.
func askMySQL(c net.Conn, check *config.Check) (string, error) {
	packet := func() ([]byte, error) {
		var head [4]byte
		if _, err := io.ReadFull(c, head[:]); err != nil {
			return nil, err
		}
		b := make([]byte, int(head[0])|int(head[1])<<8|int(head[2])<<16)
		_, err := io.ReadFull(c, b)
		if err == nil && len(b) == 0 {
			err = errors.New("an empty packet")
		}
		return b, err
	}
	refused := func(b []byte) error {
		if len(b) < 3 {
			return errors.New("refused")
		}
		return fmt.Errorf("error %d: %s", binary.LittleEndian.Uint16(b[1:]), b[3:])
	}
	greeting, err := packet()
	if err != nil {
		return "", err
	}
	if greeting[0] == 0xff { // too many connections, or this host is blocked
		return "", refused(greeting)
	}
	version, _, _ := strings.Cut(string(greeting[1:]), "\x00")
	// The 4.1 protocol, secure passwords, authentication plugins; no password.
	const capabilities = 1<<9 | 1<<15 | 1<<19
	b := binary.LittleEndian.AppendUint32(nil, capabilities)
	b = binary.LittleEndian.AppendUint32(b, 1<<24)
	b = append(b, 45) // utf8mb4
	b = append(b, make([]byte, 23)...)
	b = append(append(b, cmp.Or(check.User, "skein-check")...), 0, 0)
	b = append(b, "mysql_native_password\x00"...)
	if _, err := c.Write(append([]byte{byte(len(b)), byte(len(b) >> 8), 0, 1}, b...)); err != nil {
		return "", err
	}
	answer, err := packet()
	if err != nil {
		return "", err
	}
	if answer[0] == 0xfe { // another way to log in: without a password, all are alike
		if _, err := c.Write([]byte{0, 0, 0, 3}); err != nil {
			return "", err
		}
		if answer, err = packet(); err != nil {
			return "", err
		}
	}
	const denied, noSuchPlugin = 1045, 1251
	if answer[0] == 0xff && len(answer) > 3 {
		switch code := binary.LittleEndian.Uint16(answer[1:]); code {
		case denied, noSuchPlugin, 1698:
		default:
			return "", refused(answer)
		}
	} else {
		c.Write([]byte{1, 0, 0, 0, 1}) // COM_QUIT
	}
	return "MySQL " + version, nil
}

// askPostgres says who wants to come, and takes the question for a password as an answer, as pg_isready does. It reads all that the server says:
// a connection that is closed with unread data is reset, and PostgreSQL writes a line into its log for each one.
func askPostgres(c net.Conn, check *config.Check) (string, error) {
	b := binary.BigEndian.AppendUint32(make([]byte, 4), 3<<16) // the protocol
	for _, w := range []string{"user", cmp.Or(check.User, "postgres"), "database", cmp.Or(check.Database, "postgres")} {
		b = append(append(b, w...), 0)
	}
	b = append(b, 0)
	binary.BigEndian.PutUint32(b, uint32(len(b)))
	if _, err := c.Write(b); err != nil {
		return "", err
	}
	var head [5]byte
	if _, err := io.ReadFull(c, head[:]); err != nil {
		return "", err
	}
	n := binary.BigEndian.Uint32(head[1:])
	if head[0] != 'R' && head[0] != 'E' || n < 4 || n > maxBody {
		return "", errors.New("the answer is not from PostgreSQL")
	}
	said := make([]byte, n-4)
	if _, err := io.ReadFull(c, said); err != nil {
		return "", err
	}
	if head[0] == 'R' {
		if len(said) == 4 && binary.BigEndian.Uint32(said) == 0 { // logged in without a password: its settings follow
			c.Write([]byte{'X', 0, 0, 0, 4}) // Terminate
			io.Copy(io.Discard, io.LimitReader(c, maxBody))
		}
		return "PostgreSQL accepts connections", nil
	}
	fields := map[byte]string{}
	for _, f := range strings.Split(string(said), "\x00") {
		if f != "" {
			fields[f[0]] = f[1:]
		}
	}
	switch fields['C'] {
	case "57P03", "53300", "57P01", "57P02": // starting up, full, shutting down
		return "", errors.New(fields['M'])
	}
	return "PostgreSQL accepts connections", nil // not this one, but it has decided that
}

// postgresRole logs in and asks whether the server follows another one.
func postgresRole(addr netip.AddrPort, t Target) probe {
	check := t.Check
	conf, err := pgconn.ParseConfig("sslmode=disable") // before anything of the environment
	if err != nil {
		return func(context.Context) (string, error) { return "", err }
	}
	conf.Host, conf.Port, conf.Fallbacks = addr.Addr().String(), addr.Port(), nil
	conf.User, conf.Password, conf.Database = check.User, check.Password, cmp.Or(check.Database, "postgres")
	conf.RuntimeParams = map[string]string{"application_name": "skein-check"}
	secure, err := t.talkTLS(addr)
	if err != nil {
		return func(context.Context) (string, error) { return "", err }
	}
	conf.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, err := t.dialAs(ctx, addr)
		if err != nil || secure == nil {
			return conn, err
		}
		return tls.Client(conn, secure), nil
	}
	return func(ctx context.Context) (string, error) {
		c, err := pgconn.ConnectConfig(ctx, conf)
		if err != nil {
			return "", err
		}
		defer c.Close(ctx)
		answer := c.ExecParams(ctx, "SELECT pg_is_in_recovery()", nil, nil, nil, nil).Read()
		if answer.Err != nil {
			return "", errors.Join(answer.Err, ctx.Err())
		}
		if len(answer.Rows) != 1 || len(answer.Rows[0]) != 1 {
			return "", errors.New("the server does not say its role")
		}
		is := "primary"
		if string(answer.Rows[0][0]) == "t" {
			is = "standby"
		}
		return inRole(is, check.Role)
	}
}
