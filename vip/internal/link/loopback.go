package link

import (
	"errors"

	"golang.org/x/sys/unix"
)

// Loopback is the loopback interface, after making sure that no interface answers ARP for what is on it.
func (l *Layer) Loopback() (Device, error) {
	_, err := l.Tune("all")
	return Device{Name: "lo", To: unix.SockaddrLinklayer{Ifindex: 1}}, err // the same in every namespace, LOOPBACK_IFINDEX of linux/netdevice.h
}

// LoopbackUp is nil when the loopback works, which the gate is opened over.
func (l *Layer) LoopbackUp() error {
	err := unix.IoctlIfreq(l.EventFD, unix.SIOCGIFFLAGS, &l.lo) // any socket will do
	if err == nil && l.lo.Uint16()&unix.IFF_UP == 0 {
		return errors.New("the loopback interface is down")
	}
	return nil // or unknown: a call that was interrupted says nothing
}

// routedDevice returns the loopback interface as the place of a routed VIP. It has no MAC, so the
// guard sends neither probes nor announcements for the VIP.
func routedDevice(lo *Device) *Device {
	lo.MAC, lo.Why = nil, ""
	if lo.Up = lo.Link.Attrs().RawFlags&unix.IFF_UP != 0; !lo.Up {
		lo.Why = "the loopback interface is down"
	}
	return lo
}
