package syntax

import (
	"fmt"
	"math/bits"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/internal/config"
)

// The functions of this file read addresses as they are written in other programs' files and on the wire's edges: blanks around them,
// IPv6 in brackets, a mask in the place of a length.

// AddressOf reads one address.
func AddressOf(v string) (netip.Addr, error) {
	v = config.Tidy(v)
	if inner, ok := strings.CutPrefix(v, "["); ok && strings.HasSuffix(inner, "]") && strings.Contains(inner, ":") {
		v = strings.TrimSuffix(inner, "]")
	}
	return netip.ParseAddr(v)
}

// AddressPortOf reads an address with its port.
func AddressPortOf(v string) (netip.AddrPort, error) {
	v = config.Tidy(v)
	if i := strings.LastIndexByte(v, ':'); i >= 0 {
		v = strings.TrimRight(v[:i], " ") + ":" + strings.TrimLeft(v[i+1:], " ")
	}
	return netip.ParseAddrPort(v)
}

// NetworkOf reads an address with a length behind it, or with a mask: "203.0.113.0/255.255.255.0".
func NetworkOf(v string) (netip.Prefix, error) {
	v = config.Tidy(v)
	addr, length, found := strings.Cut(v, "/")
	if !found {
		addr, length, found = strings.Cut(v, " ") // as routers have it
	}
	addr, length = strings.TrimRight(addr, " "), strings.TrimLeft(length, " ")
	if mask, err := netip.ParseAddr(length); found && err == nil && mask.Is4() {
		n, ok := maskLength(mask)
		if !ok {
			return netip.Prefix{}, fmt.Errorf("%s is not a mask", mask)
		}
		length = strconv.Itoa(n)
	} else if !strings.Contains(v, "/") {
		return netip.Prefix{}, fmt.Errorf("no length")
	}
	if a, err := AddressOf(addr); err == nil {
		addr = a.String()
	}
	return netip.ParsePrefix(addr + "/" + length)
}

// maskLength counts the ones of a mask, which all stand before the zeros.
func maskLength(mask netip.Addr) (int, bool) {
	b := mask.As4()
	m := uint32(b[0])<<24 | uint32(b[1])<<16 | uint32(b[2])<<8 | uint32(b[3])
	n := bits.LeadingZeros32(^m)
	return n, m<<n == 0
}

// NetworkHint says how to write what is no network.
func NetworkHint(v string) string {
	v = config.Tidy(v)
	addr, mask, _ := strings.Cut(v, "/")
	if m, err := netip.ParseAddr(strings.TrimSpace(mask)); err == nil && m.Is4() {
		b := m.As4()
		if n, ok := maskLength(netip.AddrFrom4([4]byte{^b[0], ^b[1], ^b[2], ^b[3]})); ok {
			return fmt.Sprintf("%s is an inverted mask: write %q", m, fmt.Sprintf("%s/%d", strings.TrimSpace(addr), n))
		}
		return fmt.Sprintf("%s is not a mask; write the length, as in %q", m, "198.51.100.0/24")
	}
	if list := config.AsList(v); list != "" {
		return "write " + list
	}
	if from, to, ok := strings.Cut(v, "-"); ok {
		if _, err := AddressOf(from); err == nil {
			return fmt.Sprintf("write the networks between %s and %s, as in %q", config.Tidy(from), config.Tidy(to), "198.51.100.0/24")
		}
	}
	if short, ok := withoutZeros(addr); ok {
		return fmt.Sprintf("some programs read numbers with leading zeros as octal: write %q", strings.Replace(v, addr, short, 1))
	}
	return `for example: "198.51.100.0/24"`
}

// withoutZeros writes "010.001.002.003" as 10.1.2.3; ok is false when v is something else.
func withoutZeros(v string) (string, bool) {
	parts := strings.Split(v, ".")
	for i, part := range parts {
		n, err := strconv.ParseUint(part, 10, 8)
		if err != nil || len(parts) != 4 {
			return "", false
		}
		parts[i] = strconv.FormatUint(n, 10)
	}
	short := strings.Join(parts, ".")
	return short, short != v
}

func (p *Source) NoSubnet(t Text, a netip.Prefix) {
	p.Errorf(t.Range, `write the length of the interface's subnet, or add the interface: interface = "eth0"`,
		"skein cannot find the interface for %s", a)
}

func (p *Source) Mapped(t Text, addr netip.Addr) {
	p.Errorf(t.Range, fmt.Sprintf("write %s", addr.Unmap()), "%q is an IPv4 address written as IPv6", t.Value)
}

// InterfaceName reads the name of a network interface.
func (b *Body) InterfaceName(e hclsyntax.Expression) (string, bool) {
	v, ok := b.Str(e, `"interface"`)
	if !ok {
		return "", false
	}
	return v, b.Link(Text{v, e.Range()})
}

// Link reports whether t can be the name of an interface, and says so if it cannot.
func (s *Source) Link(t Text) bool {
	// The kernel's rule (dev_valid_name), and nothing that hurts in a log.
	v := t.Value
	if v == "" || len(v) > 15 || v == "." || v == ".." || strings.ContainsFunc(v, func(r rune) bool { return r <= ' ' || r > '~' || r == '/' || r == ':' }) {
		s.Errorf(t.Range, "an interface has 1 to 15 characters, as in \"eth0\"", "%q cannot be the name of an interface", v)
		return false
	}
	return true
}

// AsciiURL writes a whole address, or a path, for a Location.
func AsciiURL(v string) string {
	if config.Visible(v) || strings.ContainsFunc(v, func(r rune) bool { return r < ' ' || r == 0x7f }) {
		return v
	}
	if u, err := url.Parse(v); err == nil && u.Host != "" {
		if host := config.AsciiHost(u.Host); host != u.Host {
			v = strings.Replace(v, u.Host, host, 1)
		}
	}
	return config.AsciiPath(v)
}

// IsHostAddress reports whether a host can have a as its own address.
func IsHostAddress(a netip.Addr) bool {
	if a.Is4() {
		b := a.As4()
		return b[0] != 0 && b[0] < 224
	}
	return !a.IsUnspecified() && !a.IsMulticast()
}
