package plan

import (
	"crypto/x509"
	"encoding/asn1"
	"encoding/hex"
	"slices"
	"strings"
)

// attributeNames are the names of RFC 4514 3, and three more that are in common use.
var attributeNames = map[string]string{
	"2.5.4.3": "CN", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.10": "O", "2.5.4.11": "OU", "2.5.4.6": "C", "2.5.4.9": "STREET",
	"0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
	"2.5.4.5": "SERIALNUMBER", "2.5.4.17": "POSTALCODE", "1.2.840.113549.1.9.1": "emailAddress",
}

// The name of this type tells encoding/asn1 that it is a SET OF.
type relativeNameSET []struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// distinguishedName writes a name in DER as RFC 4514 says, with all its parts in their order.
// pkix.Name sorts the parts by type, and keeps only one of several common names.
func distinguishedName(der []byte) string {
	var name []relativeNameSET
	if _, err := asn1.Unmarshal(der, &name); err != nil {
		return ""
	}
	var parts []string
	for _, set := range slices.Backward(name) {
		var values []string
		for _, a := range slices.Backward(set) { // OpenSSL reverses these too.
			text, key := "", attributeNames[a.Type.String()]
			if _, err := asn1.Unmarshal(a.Value.FullBytes, &text); key != "" && err == nil {
				values = append(values, key+"="+escapeAttribute(text))
			} else {
				values = append(values, a.Type.String()+"=#"+hex.EncodeToString(a.Value.FullBytes))
			}
		}
		parts = append(parts, strings.Join(values, "+"))
	}
	return strings.Join(parts, ",")
}

// escapeAttribute escapes a value (RFC 4514 2.4).
func escapeAttribute(v string) string {
	var b strings.Builder
	for i, c := range []byte(v) {
		switch {
		case c < ' ' || c == 0x7f:
			b.WriteString(`\` + strings.ToUpper(hex.EncodeToString([]byte{c})))
			continue
		case strings.IndexByte(`"+,;<>\`, c) >= 0, c == '#' && i == 0, c == ' ' && (i == 0 || i == len(v)-1):
			b.WriteByte('\\')
		}
		b.WriteByte(c)
	}
	return b.String()
}

// alternativeNames returns the values for the subject's alternative names. Each is a list, in
// which a comma that belongs to a name is written as %2C.
func alternativeNames(c *x509.Certificate) map[string]string {
	names := map[string][]string{"dns_names": c.DNSNames, "emails": c.EmailAddresses, "uris": nil, "addresses": nil}
	for _, u := range c.URIs {
		names["uris"] = append(names["uris"], u.String())
	}
	for _, ip := range c.IPAddresses {
		names["addresses"] = append(names["addresses"], ip.String())
	}
	values := map[string]string{}
	for word, list := range names {
		list = slices.Clone(list)
		for i := range list {
			list[i] = strings.ReplaceAll(list[i], ",", "%2C")
		}
		values[word] = strings.Join(list, ",")
	}
	return values
}
