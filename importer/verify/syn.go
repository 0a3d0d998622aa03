package verify

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/importer/standin"
)

// attempt is the first packet of a connection to an address of a slot. A server sees neither the
// checks that it refuses nor those that end in the handshake, so drills count these packets.
type attempt struct {
	address int // It is the number of the address in its slot.
	port    uint16
}

// onlySYN is a filter for IPv4 packets whose TCP flags have SYN without ACK.
var onlySYN = []unix.SockFilter{
	{Code: unix.BPF_LDX | unix.BPF_B | unix.BPF_MSH},
	{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_IND, K: 13},
	{Code: unix.BPF_ALU | unix.BPF_AND | unix.BPF_K, K: 0x12},
	{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: 0x02, Jf: 1},
	{Code: unix.BPF_RET | unix.BPF_K, K: 64},
	{Code: unix.BPF_RET | unix.BPF_K},
}

// watchAttempts sends the attempts on the bench to the channels of their slots, until the result is
// closed. It drops those that find a channel full.
func (b *Bench) watchAttempts(slots []chan attempt) (socket *os.File, err error) {
	err = b.host.Run(func() error {
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, unix.IPPROTO_TCP)
		if err != nil {
			return os.NewSyscallError("socket", err)
		}
		socket = os.NewFile(uintptr(fd), "raw socket")
		err = errors.Join(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, 4<<20),
			unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER,
				&unix.SockFprog{Len: uint16(len(onlySYN)), Filter: &onlySYN[0]}))
		if err != nil {
			socket.Close()
		}
		return os.NewSyscallError("setsockopt", err)
	})
	if err != nil {
		return nil, err
	}
	all := netip.PrefixFrom(standin.SlotAddress(0, 0), 16)
	go func() {
		var p [64]byte
		for _, err := socket.Read(p[:]); err == nil; _, err = socket.Read(p[:]) {
			n := int(binary.BigEndian.Uint16(p[18:]))
			if slot := n / standin.SlotSize; all.Contains(netip.AddrFrom4([4]byte(p[16:]))) && slot < len(slots) {
				select {
				case slots[slot] <- attempt{n % standin.SlotSize, binary.BigEndian.Uint16(p[p[0]&15*4+2:])}:
				default:
				}
			}
		}
	}()
	return socket, nil
}
