package auth

import (
	"net"
	"time"
)

// Dialer returns the one for a service that decides on logins.
func Dialer(timeout time.Duration) *net.Dialer { return &net.Dialer{Timeout: timeout} }
