// Package syns samples the TCP SYNs that arrive at this host, before its firewall sees them.
//
// It needs no eBPF, and takes no packet away. The one rule: its cost is bounded whatever arrives,
// and a SYN that is in the sample is in it again when its client repeats it.
package syns

import (
	"encoding/binary"
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"
)

// Read returns at most maxRead SYNs. The sample is made thinner or denser to stay below that.
const maxRead = 128

// SYN is the first segment of a connection. A client repeats it unchanged.
type SYN struct {
	From, To netip.AddrPort
	Sequence uint32
}

// Sampler is a packet socket. One goroutine uses it.
type Sampler struct {
	fd   int
	mask uint32 // A SYN is in the sample if its sequence number has none of these bits.
}

// Open begins to sample. It needs CAP_NET_RAW.
func Open() (*Sampler, error) {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("open a packet socket: %w", err)
	}
	s := &Sampler{fd: fd}
	// With a socket for IP alone, the kernel would copy every packet before the filter sees it.
	all := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ALL))
	// This only saves work, and Linux before 4.20 lacks it. The filter drops outgoing packets too.
	_ = unix.SetsockoptInt(fd, unix.SOL_PACKET, unix.PACKET_IGNORE_OUTGOING, 1)
	err = s.setFilter()
	if err == nil {
		err = unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: all})
	}
	if err != nil {
		s.Close()
		return nil, fmt.Errorf("set up a packet socket: %w", err)
	}
	return s, nil
}

func (s *Sampler) setFilter() error {
	const (
		protocol, packetType = 0xfffff000, 0xfffff004 // SKF_AD_PROTOCOL and SKF_AD_PKTTYPE of linux/filter.h
		load                 = unix.BPF_LD | unix.BPF_ABS
		loadTCP              = unix.BPF_LD | unix.BPF_IND
		equals               = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
		hasAny               = unix.BPF_JMP | unix.BPF_JSET | unix.BPF_K
		syn, rst, ack        = 0x02, 0x04, 0x10
	)
	// A jump counts the instructions that it skips. The last one drops the packet.
	program := []unix.SockFilter{
		{Code: load | unix.BPF_W, K: protocol},
		{Code: equals, K: unix.ETH_P_IP, Jf: 6},
		{Code: load | unix.BPF_B, K: 9},
		{Code: equals, K: unix.IPPROTO_TCP, Jf: 16},
		{Code: load | unix.BPF_H, K: 6},
		{Code: hasAny, K: 0x1fff, Jt: 14}, // It is a later fragment.
		{Code: unix.BPF_LDX | unix.BPF_B | unix.BPF_MSH},
		{Code: unix.BPF_JMP | unix.BPF_JA, K: 4},

		{Code: equals, K: unix.ETH_P_IPV6, Jf: 11},
		{Code: load | unix.BPF_B, K: 6},
		{Code: equals, K: unix.IPPROTO_TCP, Jf: 9},
		{Code: unix.BPF_LDX | unix.BPF_IMM, K: 40},

		{Code: loadTCP | unix.BPF_B, K: 13},
		{Code: unix.BPF_ALU | unix.BPF_AND | unix.BPF_K, K: syn | rst | ack},
		{Code: equals, K: syn, Jf: 5},
		{Code: loadTCP | unix.BPF_W, K: 4},
		{Code: hasAny, K: s.mask, Jt: 3},
		{Code: load | unix.BPF_W, K: packetType},
		{Code: equals, K: unix.PACKET_HOST, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: 80},
		{Code: unix.BPF_RET | unix.BPF_K},
	}
	return unix.SetsockoptSockFprog(s.fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]})
}

// Weight returns for how many SYNs each one of the next Read stands.
func (s *Sampler) Weight() uint64 { return uint64(s.mask) + 1 }

// Read returns the sampled SYNs since the last call. It does not wait.
func (s *Sampler) Read() (all []SYN) {
	var b [80]byte
	for len(all) < maxRead {
		n, err := unix.Read(s.fd, b[:])
		if err != nil {
			break
		}
		all = append(all, parse(b[:n]))
	}
	mask := s.mask
	if len(all) == maxRead {
		s.mask = mask<<2 | 3
	} else if len(all) < maxRead/8 {
		s.mask = mask >> 2
	}
	if s.mask != mask {
		_ = s.setFilter() // The former filter stays.
	}
	return all
}

// parse returns the zero SYN for a packet that is too short.
func parse(b []byte) SYN {
	if len(b) < 20 {
		return SYN{}
	}
	start, size, header := 12, 4, int(b[0]&0xf)*4
	if b[0]>>4 == 6 {
		start, size, header = 8, 16, 40
	}
	if len(b) < header+8 {
		return SYN{}
	}
	from, _ := netip.AddrFromSlice(b[start:][:size])
	to, _ := netip.AddrFromSlice(b[start+size:][:size])
	tcp, order := b[header:], binary.BigEndian
	return SYN{netip.AddrPortFrom(from, order.Uint16(tcp)), netip.AddrPortFrom(to, order.Uint16(tcp[2:])), order.Uint32(tcp[4:])}
}

// Close ends the sample.
func (s *Sampler) Close() { unix.Close(s.fd) }
