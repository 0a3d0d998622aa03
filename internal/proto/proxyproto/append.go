package proxyproto

import (
	"encoding/binary"
	"net/netip"
	"strconv"
)

// Append appends a header of version 1 or 2. Without endpoints it says that the connection is the proxy's own. What version 1 has no words for is left out.
func Append(b []byte, version int, c *Client) []byte {
	if version == 1 {
		return appendLine(b, c.Endpoints)
	}
	start := len(b)
	b = appendBinary(b, c.Endpoints, transportStream)
	if !c.known() {
		return b
	}
	b = appendField(b, typeProtocol, c.Protocol)
	b = appendField(b, typeName, c.Name)
	b = appendField(b, typeID, c.ID)
	if c.TLS {
		b = appendTLS(b, c)
	}
	b = append(b, c.Custom...)
	binary.BigEndian.PutUint16(b[start+fixed-2:], uint16(len(b)-start-fixed))
	return b
}

// AppendDatagram appends the header of version 2 for one UDP datagram. Without endpoints it says
// that the datagram is the proxy's own.
func AppendDatagram(b []byte, e Endpoints) []byte { return appendBinary(b, e, transportDatagram) }

// A header's fourteenth byte has the address family in its high half, and then the transport.
const (
	familyIPv4, familyIPv6             = 0x10, 0x20
	transportStream, transportDatagram = 0x1, 0x2
)

func (e Endpoints) known() bool { return e.Source.IsValid() && e.Destination.IsValid() }

// appendBinary appends a complete header of version 2 without further fields.
func appendBinary(b []byte, e Endpoints, transport byte) []byte {
	b = append(b, signature...)
	if !e.known() {
		return append(b, versionAndLocal, 0, 0, 0)
	}
	source, destination := e.Source.Addr(), e.Destination.Addr()
	if source.Is4() && destination.Is4() {
		from, to := source.As4(), destination.As4()
		b = append(b, versionAndProxy, familyIPv4|transport, 0, 2*(4+2))
		b = append(append(b, from[:]...), to[:]...)
	} else {
		from, to := source.As16(), destination.As16()
		b = append(b, versionAndProxy, familyIPv6|transport, 0, 2*(16+2))
		b = append(append(b, from[:]...), to[:]...)
	}
	b = binary.BigEndian.AppendUint16(b, e.Source.Port())
	return binary.BigEndian.AppendUint16(b, e.Destination.Port())
}

// appendTLS appends the field that says what the client spoke, and with which certificate.
func appendTLS(b []byte, c *Client) []byte {
	start := len(b)
	said, unverified := byte(spokeTLS), byte(1)
	if c.Verified {
		said, unverified = spokeTLS|showedCertificate|sessionHasCertificate, 0
	}
	b = append(b, typeTLS, 0, 0, said, 0, 0, 0, unverified)
	b = appendField(b, typeVersion, c.Version)
	if c.Verified {
		b = appendField(b, typeSubject, c.Subject)
	}
	binary.BigEndian.PutUint16(b[start+1:], uint16(len(b)-start-3))
	return b
}

// appendField appends a field that is not empty.
func appendField(b []byte, kind byte, value string) []byte {
	if value == "" || len(value) > maxText {
		return b
	}
	return append(append(b, kind, 0, byte(len(value))), value...)
}

func appendLine(b []byte, e Endpoints) []byte {
	if !e.known() {
		return append(b, "PROXY UNKNOWN\r\n"...)
	}
	source, destination := e.Source.Addr().WithZone(""), e.Destination.Addr().WithZone("")
	if source.Is4() && destination.Is4() {
		b = append(b, "PROXY TCP4 "...)
	} else {
		b = append(b, "PROXY TCP6 "...)
		source, destination = netip.AddrFrom16(source.As16()), netip.AddrFrom16(destination.As16())
	}
	b = append(source.AppendTo(b), ' ')
	b = append(destination.AppendTo(b), ' ')
	b = append(strconv.AppendUint(b, uint64(e.Source.Port()), 10), ' ')
	return append(strconv.AppendUint(b, uint64(e.Destination.Port()), 10), "\r\n"...)
}
