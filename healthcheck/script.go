package healthcheck

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
)

// ScriptRunner runs the script of that name with these environment variables, until it or ctx ends. failed is why the script found the server
// unhealthy. err is why it could not run, which says nothing about the server.
type ScriptRunner func(ctx context.Context, name string, env []string) (failed string, err error)

// SetScriptRunner sets what runs the scripts of check "script". It is called before Set.
func (c *Checker) SetScriptRunner(run ScriptRunner) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.scripts = &run
}

var errScriptNotRun = errors.New("the script did not run")

// scriptProbe runs a script. The variables also have the names of HAProxy's external-check, so that its scripts work unchanged.
func scriptProbe(addr netip.AddrPort, t Target) probe {
	host, port := addr.Addr().WithZone("").String(), strconv.Itoa(int(addr.Port()))
	env := []string{
		"SKEIN_BACKEND=" + t.Backend, "SKEIN_SERVER=" + t.Server, "SKEIN_ADDRESS=" + host, "SKEIN_PORT=" + port,
		"HAPROXY_PROXY_NAME=" + t.Backend, "HAPROXY_SERVER_NAME=" + t.Server, "HAPROXY_SERVER_ADDR=" + host, "HAPROXY_SERVER_PORT=" + port,
	}
	return func(ctx context.Context) (string, error) {
		if t.scripts == nil {
			return "", fmt.Errorf("%w: there is no node.hcl", errScriptNotRun)
		}
		switch failed, err := (*t.scripts)(ctx, t.Check.Name, env); {
		case err != nil:
			return "", fmt.Errorf("%w: %w", errScriptNotRun, err)
		case failed == "":
			return "exit status 0", nil
		case ctx.Err() != nil:
			return "", ctx.Err()
		default:
			return "", errors.New(failed)
		}
	}
}
