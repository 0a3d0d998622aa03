package main

import (
	"context"
	"net"

	"github.com/skeinlb/skein/api/client"
)

// connectByEnvironment is connect with $SKEIN_ADDRESS and the login of the environment, where the
// flags name none. A mistake in the environment fails the first request, so that commands without
// an agent still work.
func (c *cli) connectByEnvironment() error {
	if c.cl != nil {
		return nil
	}
	byFlags := c.address != "" || c.socket != ""
	if !byFlags {
		c.address = c.Env("SKEIN_ADDRESS")
	}
	if client.IsAdmin(c.address) {
		if c.tokenAt == "" && c.certAt == "" {
			c.token, c.tokenAt, c.certAt = c.Env("SKEIN_TOKEN"), c.Env("SKEIN_TOKEN_FILE"), c.Env("SKEIN_CERT_FILE")
		}
		if c.caAt == "" {
			c.caText, c.caAt = c.Env("SKEIN_CA"), c.Env("SKEIN_CA_FILE")
		}
	}
	err := c.connect()
	if err == nil || byFlags || c.address == "" {
		return err
	}
	c.cl = client.NewDial(c.address, func(context.Context) (net.Conn, error) { return nil, err })
	return nil
}
