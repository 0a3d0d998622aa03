package link

import (
	"errors"
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"
)

// OpenGateway returns a packet socket on an interface that receives only a gateway's ARP replies or
// neighbour advertisements to this host. A broadcast would not show that this host can send.
func OpenGateway(ifindex int, gateway netip.Addr) (int, error) {
	const packetType = 0xfffff000 + 4 // SKF_AD_OFF + SKF_AD_PKTTYPE of linux/filter.h
	var prog []unix.SockFilter
	require := func(at, value uint32) {
		prog = append(prog,
			unix.SockFilter{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, K: at},
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, Jt: 1, K: value},
			unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K})
	}
	const arpOperation, arpReply, arpSender, nextHeader = 21, 2, 28, 20
	protocol, address := uint16(unix.ETH_P_ARP), uint32(arpSender)
	if gateway.Is4() {
		require(arpOperation, arpReply)
	} else {
		protocol, address = unix.ETH_P_IPV6, ndTarget+12
		require(nextHeader, unix.IPPROTO_ICMPV6)
		require(ndType, ndAdvertise)
	}
	require(packetType, unix.PACKET_HOST)
	prog = append(prog, among(address, []netip.Addr{gateway})...)

	// Protocol 0 receives nothing until it is bound, so no frame passes before the filter is there.
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return -1, fmt.Errorf("open packet socket (CAP_NET_RAW is needed): %w", err)
	}
	filter := unix.SockFprog{Len: uint16(len(prog)), Filter: &prog[0]}
	err = errors.Join(
		unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &filter),
		unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: protocol>>8 | protocol<<8, Ifindex: ifindex}))
	if err != nil {
		unix.Close(fd)
		return -1, fmt.Errorf("ask gateway %v: %w", gateway, err)
	}
	return fd, nil
}
