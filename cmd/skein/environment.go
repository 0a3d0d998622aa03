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
		c.address = c.env("SKEIN_ADDRESS")
	}
	if client.IsAdmin(c.address) {
		if c.tokenAt == "" && c.certAt == "" {
			c.token, c.tokenAt, c.certAt = c.env("SKEIN_TOKEN"), c.env("SKEIN_TOKEN_FILE"), c.env("SKEIN_CERT_FILE")
		}
		if c.caAt == "" {
			c.caText, c.caAt = c.env("SKEIN_CA"), c.env("SKEIN_CA_FILE")
		}
	}
	err := c.connect()
	if err == nil || byFlags || c.address == "" {
		return err
	}
	c.cl = client.NewDial(c.address, func(context.Context) (net.Conn, error) { return nil, err })
	return nil
}
