package lab

import (
	"context"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Announcements records the gratuitous ARP replies on the network, from which clients learn where
// an address is. Unlike ARPWatch it sends nothing, so it can follow a thousand addresses without
// adding load. The zero value is ready.
type Announcements struct {
	mu   sync.Mutex
	last map[netip.Addr]announcement
}

// announcement is the first one of an address's present holder.
type announcement struct {
	mac [6]byte
	at  time.Time
}

// Run listens on h until ctx ends.
func (a *Announcements) Run(ctx context.Context, h *Host) error {
	sock, err := h.rawSocket(unix.ETH_P_ARP)
	if err != nil {
		return err
	}
	defer sock.Close()
	defer context.AfterFunc(ctx, func() { sock.Close() })()
	if err := widen(sock); err != nil {
		return err
	}
	frame := make([]byte, 128)
	for {
		n, err := sock.Read(frame)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		if mac, who, to, ok := arpReply(frame[:n]); ok && who == to {
			a.note(who, mac)
		}
	}
}

// widen makes room for the frames that arrive while the reader waits for a processor.
func widen(sock *os.File) error {
	raw, err := sock.SyscallConn()
	if err != nil {
		return err
	}
	return raw.Control(func(fd uintptr) {
		if unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, 8<<20) != nil {
			_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, 8<<20)
		}
	})
}

func (a *Announcements) note(addr netip.Addr, mac [6]byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.last == nil {
		a.last = map[netip.Addr]announcement{}
	}
	if a.last[addr].mac != mac {
		a.last[addr] = announcement{mac, time.Now()}
	}
}

// Forget drops what was recorded.
func (a *Announcements) Forget() {
	a.mu.Lock()
	defer a.mu.Unlock()
	clear(a.last)
}

// Holders returns how many of addrs each host has announced last, with "" for those that none has,
// and when the last of them changed its holder.
func (a *Announcements) Holders(w *World, addrs []netip.Addr) (counts map[string]int, latest time.Time) {
	byMAC := map[[6]byte]int{}
	a.mu.Lock()
	for _, addr := range addrs {
		seen := a.last[addr]
		if byMAC[seen.mac]++; seen.at.After(latest) {
			latest = seen.at
		}
	}
	a.mu.Unlock()
	counts = map[string]int{}
	for mac, n := range byMAC {
		if mac == [6]byte{} {
			counts[""] += n
		} else {
			counts[w.HostOf(net.HardwareAddr(mac[:]))] += n
		}
	}
	return counts, latest
}
