package guard

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
)

func (g *guard) hearARP(int) { g.hearClaims(g.arp.ClaimOf) }
func (g *guard) hearND(int)  { g.hearClaims(g.nd.ClaimOf) }

// hearClaims drains a socket and looks for others who claim what is ours.
func (g *guard) hearClaims(next func() (mac [6]byte, addr netip.Addr, more bool)) {
	for range batchMax {
		mac, addr, more := next()
		if !more {
			return
		}
		if !addr.IsValid() {
			continue
		}
		for i, v := range g.vips {
			if v.dev == nil || !g.routed(i) {
				continue
			}
			// A virtual MAC is the other one's, too.
			if ours := slices.Equal(mac[:], v.dev.MAC); ours && !v.Probing() {
				continue
			}
			for _, p := range v.Addresses {
				if p.Addr() == addr {
					g.foreign(i, addr, mac)
				}
			}
		}
	}
}

func (g *guard) foreign(i int, addr netip.Addr, mac [6]byte) {
	known := g.m.IsPeers(mac)
	if g.m.Foreign(g.now(), i, addr, mac) {
		level := slog.LevelError
		if known {
			level = slog.LevelInfo // a former holder's last word
		}
		g.log.Log(context.Background(), level, "another host uses the address", "vip", g.vips[i].Name, "addr", addr, "mac", fmt.Sprintf("%x", mac), "peer", known)
	}
}
