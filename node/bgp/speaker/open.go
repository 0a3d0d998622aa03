package speaker

import (
	"encoding/binary"
	"net/netip"

	"github.com/osrg/gobgp/v4/pkg/packet/bgp"
)

const (
	openFixed          = 10  // The bytes of an OPEN before its parameters (RFC 4271, section 4.2).
	extendedParameters = 255 // As the first type, it announces lengths of two bytes (RFC 9072).
)

// parseOpen reads the body of an OPEN, which gobgp cannot if it is extended. Of the capabilities it
// keeps those that negotiate needs, so an unusual one does not end the session.
func parseOpen(body []byte) (*bgp.BGPOpen, error) {
	malformed := refuse(bgp.BGP_ERROR_OPEN_MESSAGE_ERROR, 0, "the router sent an OPEN with a wrong length in it")
	if len(body) < openFixed {
		return nil, malformed
	}
	length, lengthSize, parameters := int(body[openFixed-1]), 1, body[openFixed:]
	if length > 0 && len(parameters) >= 3 && parameters[0] == extendedParameters {
		length, lengthSize, parameters = int(binary.BigEndian.Uint16(parameters[1:])), 2, parameters[3:]
	}
	if length > len(parameters) {
		return nil, malformed
	}
	lists, ok := valuesOf(parameters[:length], lengthSize, bgp.BGP_OPT_CAPABILITY)
	if !ok {
		return nil, malformed
	}
	var capabilities []bgp.ParameterCapabilityInterface
	for _, list := range lists {
		families, ok := valuesOf(list, 1, byte(bgp.BGP_CAP_MULTIPROTOCOL))
		if !ok {
			return nil, malformed
		}
		for _, f := range families {
			if len(f) != 4 {
				return nil, malformed
			}
			capabilities = append(capabilities, bgp.NewCapMultiProtocol(bgp.NewFamily(binary.BigEndian.Uint16(f), f[3])))
		}
		numbers, _ := valuesOf(list, 1, byte(bgp.BGP_CAP_FOUR_OCTET_AS_NUMBER))
		for _, asn := range numbers {
			if len(asn) != 4 {
				return nil, malformed
			}
			capabilities = append(capabilities, bgp.NewCapFourOctetASNumber(binary.BigEndian.Uint32(asn)))
		}
	}
	return &bgp.BGPOpen{
		Version: body[0], MyAS: binary.BigEndian.Uint16(body[1:]), HoldTime: binary.BigEndian.Uint16(body[3:]),
		ID:        netip.AddrFrom4([4]byte(body[5:9])),
		OptParams: []bgp.OptionParameterInterface{bgp.NewOptionParameterCapability(capabilities)},
	}, nil
}

// valuesOf returns the values of one type in a list of types, lengths and values. It returns false
// if the list ends within an item.
func valuesOf(list []byte, lengthSize int, want byte) (values [][]byte, ok bool) {
	for len(list) > 0 {
		start := 1 + lengthSize
		if len(list) < start {
			return nil, false
		}
		length := 0
		for _, b := range list[1:start] {
			length = length<<8 | int(b)
		}
		if len(list) < start+length {
			return nil, false
		}
		if list[0] == want {
			values = append(values, list[start:start+length])
		}
		list = list[start+length:]
	}
	return values, true
}
