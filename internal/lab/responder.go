package lab

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// AnswerARP answers the ARP requests of the askers for addr until ctx ends. With proxy it names its
// own MAC, as a firewall does. Otherwise it names the host that has used addr last, dead or alive,
// as a switch with ARP suppression does.
func (h *Host) AnswerARP(ctx context.Context, addr netip.Addr, proxy bool, askers []*Host) error {
	var owner net.HardwareAddr
	if proxy {
		owner = h.MAC
	}
	return h.eachARP(ctx, func(frame []byte) []byte {
		mac, sender, target := frame[22:28], frame[28:32], frame[38:42]
		if !proxy && slices.Equal(sender, addr.AsSlice()) {
			owner = slices.Clone(mac)
		}
		asks := frame[21] == 1 && slices.Equal(target, addr.AsSlice())
		known := slices.ContainsFunc(askers, func(a *Host) bool { return slices.Equal(a.MAC, mac) })
		if !asks || !known || owner == nil || slices.Equal(owner, mac) {
			return nil
		}
		return slices.Concat(mac, h.MAC, frame[12:21], []byte{2}, owner, target, mac, sender)
	})
}

// BusiestARPSecond returns the most ARP frames that h has sent within one second before ctx ended.
// It omits the replies to other hosts' requests, such as those of an ARPWatch.
func (h *Host) BusiestARPSecond(ctx context.Context) (most int, err error) {
	var times []time.Time
	err = h.eachARP(ctx, func(frame []byte) []byte {
		_, who, to, isReply := arpReply(frame)
		if slices.Equal(frame[6:12], h.MAC) && (!isReply || who == to) {
			times = slices.DeleteFunc(times, func(t time.Time) bool { return time.Since(t) > time.Second })
			times = append(times, time.Now())
			most = max(most, len(times))
		}
		return nil
	})
	return most, err
}

// eachARP passes the ARP frames that h receives or sends to handle, and sends what that returns.
func (h *Host) eachARP(ctx context.Context, handle func(frame []byte) (reply []byte)) error {
	sock, err := h.rawSocket(unix.ETH_P_ALL)
	if err != nil {
		return err
	}
	defer sock.Close()
	defer context.AfterFunc(ctx, func() { sock.Close() })()
	frame := make([]byte, arpFrame)
	for err = widen(sock); err == nil; {
		var n int
		n, err = sock.Read(frame)
		if n < arpFrame || frame[12] != 0x08 || frame[13] != 0x06 {
			continue
		}
		if reply := handle(frame); reply != nil {
			_, err = sock.Write(reply)
		}
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}
