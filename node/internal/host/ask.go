package host

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/skeinlb/skein/internal/config"
)

// ask runs a check once, and returns the output of its program.
func (c *Checks) ask(ctx context.Context, check *config.HostCheck) (said string, err error) {
	if check.HTTP == "" && check.TCP == "" {
		return c.run(ctx, check.Program, []string{"SKEIN_CHECK=" + check.Name})
	}
	ctx, cancel := context.WithTimeout(ctx, check.Timeout)
	defer cancel()
	if check.HTTP != "" {
		err = get(ctx, check.HTTP)
	} else {
		err = connect(ctx, check.TCP)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return "", fmt.Errorf("no response within %v", check.Timeout)
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return "", op.Err // The local port would make each failure look like a new one.
	}
	return "", err
}

func connect(ctx context.Context, address string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return conn.Close()
}

// get succeeds for 2xx and 3xx, as `curl -fk` does. It uses no proxy, and a new connection.
func get(ctx context.Context, page string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, page, nil)
	if err != nil {
		return err
	}
	req.Header.Set("User-Agent", "skein-check")
	client := http.Client{
		// A daemon's certificate rarely names the loopback address.
		Transport:     &http.Transport{DisableKeepAlives: true, TLSHandshakeTimeout: time.Minute, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	resp, err := client.Do(req)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return failed.Err // The URL may have a secret.
	}
	resp.Body.Close()
	if resp.StatusCode < 200 || resp.StatusCode > 399 {
		return fmt.Errorf("status %d", resp.StatusCode)
	}
	return nil
}
