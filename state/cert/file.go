package cert

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"math/big"
	"slices"
	"strings"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/skeinlb/skein/internal/base/plaintext"
)

// block is one thing in a file: a certificate, a key, or something beside them.
type block struct {
	kind  string // of PEM: "CERTIFICATE"
	bytes []byte
	open  string // of an encrypted key: the command that makes a plain one of it
}

func (b block) isKey() bool { return strings.HasSuffix(b.kind, "PRIVATE KEY") }

// Plain returns the certificates and the keys that are in a file, whatever its format, as PEM. It is for who sends a file on as text; what Read
// refuses is left out.
func (f File) Plain() []byte {
	blocks, _ := f.blocks()
	var out []byte
	for _, b := range blocks {
		if b.open == "" && (b.kind == "CERTIFICATE" || b.isKey()) {
			out = append(out, pem.EncodeToMemory(&pem.Block{Type: b.kind, Bytes: b.bytes})...)
		}
	}
	return out
}

// blocks takes a file apart. A file that is text and has no PEM in it has no blocks: readme files lie beside certificates.
func (f File) blocks() ([]block, error) {
	if len(f.PEM) > 1 && f.PEM[0] == 0x30 { // an ASN.1 sequence; text in UTF-8 that begins with "0" is no PEM either
		if blocks, err := f.binary(); blocks != nil || err != nil {
			return blocks, err
		}
	}
	if bytes.HasPrefix(f.PEM, []byte{0xfe, 0xed, 0xfe, 0xed}) {
		return nil, refuse("make a PKCS #12 file of it: keytool -importkeystore -srckeystore "+quoted(f.Name)+" -destkeystore "+quoted(f.Name+".p12")+
			" -deststoretype PKCS12", "%s is a Java keystore", f.Name)
	}
	if bytes.HasPrefix(f.PEM, []byte("PK\x03\x04")) {
		return nil, refuse("extract the files, and give those: unzip "+quoted(f.Name), "%s is a zip archive", f.Name)
	}
	if bytes.HasPrefix(f.PEM, []byte(`{\rtf`)) {
		return nil, refuse("save it as plain text", "%s is rich text (RTF)", f.Name)
	}
	text := lineFeeds.Replace(string(plaintext.UTF8(f.PEM)))
	if strings.Contains(text, `-----\n`) { // out of JSON or a variable of a shell
		text = strings.NewReplacer(`\r`, "", `\n`, "\n").Replace(text)
	}
	if !strings.Contains(text, beginMark) {
		return f.bare(text)
	}
	return f.armoured(text)
}

// lineFeeds converts the line ends that PEM allows (RFC 7468, section 2), and those of a file that
// was converted to CRLF twice.
var lineFeeds = strings.NewReplacer("\r\r\n", "\n", "\r\n", "\n", "\r", "\n")

// bare reads Base64 without marks: a certificate out of a form, or a whole file out of a Kubernetes secret.
func (f File) bare(text string) ([]block, error) {
	inner, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(text), ""))
	if err != nil || len(inner) < leastFile || !(inner[0] == 0x30 || bytes.Contains(inner, []byte(beginMark))) {
		return nil, nil
	}
	blocks, err := File{f.Name, inner}.blocks()
	if err != nil || slices.ContainsFunc(blocks, func(b block) bool { return b.open != "" }) {
		return nil, refuse("decode it first, and give plain.bin: base64 -d "+quoted(f.Name)+" > plain.bin", "%s is Base64, and has to be decoded first", f.Name)
	}
	return blocks, nil
}

// leastFile is the size below which nothing is a certificate or a key. Words are Base64, too.
const leastFile = 40

const (
	beginMark = "-----BEGIN "
	endMark   = "-----END "
	dashes    = "-----"
)

// armoured reads PEM as loosely as it is copied: indented, without line ends between two blocks, with text around them.
func (f File) armoured(text string) ([]block, error) {
	var blocks []block
	for {
		_, rest, found := strings.Cut(text, beginMark)
		if !found {
			return blocks, nil
		}
		kind, rest, _ := strings.Cut(rest, dashes)
		body, rest, whole := strings.Cut(rest, endMark)
		if !whole || strings.Contains(body, beginMark) || strings.ContainsAny(kind, "\n") {
			return nil, refuse("copy the whole file again", "%s is incomplete: a %q has no end", f.Name, firstLine(kind))
		}
		_, text, _ = strings.Cut(rest, dashes)
		b, err := f.block(strings.TrimSpace(kind), body)
		if err != nil {
			return nil, err
		}
		if len(blocks) == maxBlocks {
			return nil, refuse("give only the files of one certificate, not a whole store", "%s has more than %d certificates and keys", f.Name, maxBlocks)
		}
		blocks = append(blocks, b...)
	}
}

// maxBlocks bounds what is looked at. The whole store of a system has some 150 certificates.
const maxBlocks = 1000

func firstLine(s string) string {
	s, _, _ = strings.Cut(s, "\n")
	return s[:min(len(s), 40)]
}

// block reads what stands between two marks.
func (f File) block(kind, body string) ([]block, error) {
	encrypted := false
	var digits strings.Builder
	for line := range strings.Lines(body) {
		if strings.Contains(line, ":") { // a header of RFC 1421
			encrypted = encrypted || strings.Contains(line, "ENCRYPTED")
			continue
		}
		for _, r := range line {
			if r > ' ' && r < 0x7f && r != '=' {
				digits.WriteRune(r)
			}
		}
	}
	der, err := base64.RawStdEncoding.DecodeString(digits.String())
	if err != nil {
		return nil, refuse("copy the whole file again", "a %q in %s is damaged: %v", kind, f.Name, err)
	}
	switch kind {
	case "CERTIFICATE", "X509 CERTIFICATE":
		if certs := signedCertificates(der); certs != nil { // some authorities write PKCS #7 under this mark
			return certs, nil
		}
		kind = "CERTIFICATE"
	case "TRUSTED CERTIFICATE": // with openssl's own notes behind it
		var cert asn1.RawValue
		if _, err := asn1.Unmarshal(der, &cert); err == nil {
			kind, der = "CERTIFICATE", cert.FullBytes
		}
	case "PKCS7", "CMS", "PKCS #7 SIGNED DATA":
		if certs := signedCertificates(der); certs != nil {
			return certs, nil
		}
		return nil, refuse("extract the certificates: openssl pkcs7 -in "+quoted(f.Name)+" -print_certs -out chain.pem", "the PKCS #7 in %s cannot be read", f.Name)
	case "OPENSSH PRIVATE KEY":
		return nil, refuse("make a copy of it in another format: cp "+quoted(f.Name)+" key.pem && ssh-keygen -p -m pkcs8 -f key.pem -N ''", "the key in %s has the format of OpenSSH", f.Name)
	}
	b := block{kind: kind, bytes: der}
	if encrypted || kind == "ENCRYPTED PRIVATE KEY" {
		b.open = f.openssl("pkey") + " -out plain.pem"
	}
	return []block{b}, nil
}

// binary reads DER: certificates, a key, PKCS #7 or PKCS #12. It returns nothing when the file is none of these.
func (f File) binary() ([]block, error) {
	if certs, err := x509.ParseCertificates(f.PEM); err == nil {
		return certificates(certs), nil
	}
	if _, err := parseKey(f.PEM); err == nil {
		return []block{{kind: "PRIVATE KEY", bytes: f.PEM}}, nil
	}
	if certs := signedCertificates(f.PEM); certs != nil {
		return certs, nil
	}
	if _, err := x509.ParseCertificateRequest(f.PEM); err == nil {
		return []block{{kind: "CERTIFICATE REQUEST", bytes: f.PEM}}, nil
	}
	var shape struct {
		First asn1.RawValue
		Rest  asn1.RawValue
	}
	if _, err := asn1.Unmarshal(f.PEM, &shape); err != nil {
		// BER without lengths, as programs write it that do not know the end when they begin.
		switch {
		case bytes.HasPrefix(f.PEM, []byte{0x30, 0x80, asn1.TagInteger, 1, 3}):
			return nil, refuse("convert it to PEM, and give that file: "+f.openssl("pkcs12")+" -nodes -out all.pem", "%s is a PKCS #12 file without lengths (BER)", f.Name)
		case bytes.HasPrefix(f.PEM, []byte{0x30, 0x80, asn1.TagOID}):
			return nil, refuse("convert it to PEM, and give that file: "+f.openssl("pkcs7")+" -inform der -print_certs -out all.pem", "%s is a PKCS #7 file without lengths (BER)", f.Name)
		}
		return nil, nil
	}
	switch {
	case shape.First.Tag == asn1.TagInteger && bytes.Equal(shape.First.Bytes, []byte{3}):
		return f.pkcs12()
	case shape.First.Tag == asn1.TagSequence && shape.Rest.Tag == asn1.TagOctetString:
		return []block{{kind: "ENCRYPTED PRIVATE KEY", bytes: f.PEM, open: f.openssl("pkey") + " -inform der -out plain.pem"}}, nil
	}
	return nil, nil
}

func certificates(certs []*x509.Certificate) []block {
	var all []block
	for _, c := range certs {
		all = append(all, block{kind: "CERTIFICATE", bytes: c.Raw})
	}
	return all
}

// pkcs12 reads a file with an empty password or none.
func (f File) pkcs12() ([]block, error) {
	if slow(f.PEM, 0) {
		return nil, refuse("", "%s needs more than %d rounds to derive a key from its password", f.Name, maxRounds)
	}
	key, leaf, issuers, err := pkcs12.DecodeChain(f.PEM, "")
	if err == nil {
		var der []byte
		if der, err = x509.MarshalPKCS8PrivateKey(key); err == nil {
			return append(certificates(append([]*x509.Certificate{leaf}, issuers...)), block{kind: "PRIVATE KEY", bytes: der}), nil
		}
	}
	hint := "convert it to PEM, and give that file: " + f.openssl("pkcs12") + " -nodes"
	if slices.ContainsFunc(oldCiphers, func(oid []byte) bool { return bytes.Contains(f.PEM, oid) }) {
		hint += " -legacy"
	}
	hint += " -out all.pem"
	if errors.Is(err, pkcs12.ErrIncorrectPassword) || errors.Is(err, pkcs12.ErrDecryption) {
		return nil, refuse(hint, "%s is encrypted with a password", f.Name)
	}
	return nil, refuse(hint, "%s is a PKCS #12 file that cannot be read: %v", f.Name, err)
}

// maxRounds bounds how long a PKCS #12 file makes us compute: a second or two. Programs write 2,000 to 600,000.
const maxRounds = 2_000_000

// slow tells whether DER has more rounds than that anywhere: the number behind a salt, in every place where PKCS #12 has one. What is encrypted
// in it cannot be looked into, and has none.
func slow(der []byte, depth int) bool {
	salt := false
	for len(der) > 0 && depth < 32 {
		var v asn1.RawValue
		rest, err := asn1.Unmarshal(der, &v)
		if err != nil {
			return false
		}
		var rounds *big.Int
		if _, err := asn1.Unmarshal(v.FullBytes, &rounds); salt && err == nil && rounds.Cmp(big.NewInt(maxRounds)) > 0 {
			return true
		}
		salt = v.Class == asn1.ClassUniversal && v.Tag == asn1.TagOctetString
		if (v.IsCompound || salt) && slow(v.Bytes, depth+1) {
			return true
		}
		der = rest
	}
	return false
}

// oldCiphers are RC2 and RC4 in PKCS #12 (RFC 7292, appendix C), which openssl 3 has in its legacy provider alone.
var oldCiphers = [][]byte{
	{0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x0c, 0x01, 0x01}, {0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x0c, 0x01, 0x02},
	{0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x0c, 0x01, 0x05}, {0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x0c, 0x01, 0x06},
}

// signedCertificates takes the certificates out of a PKCS #7 (RFC 5652, sections 3 and 5.1); nil: it is none, or has none.
func signedCertificates(der []byte) []block {
	var info struct {
		Type    asn1.ObjectIdentifier
		Content asn1.RawValue `asn1:"explicit,tag:0"`
	}
	var signed struct {
		Version      int
		Digests      asn1.RawValue
		Content      asn1.RawValue
		Certificates asn1.RawValue `asn1:"optional,tag:0"`
		Revocations  asn1.RawValue `asn1:"optional,tag:1"`
		Signers      asn1.RawValue
	}
	if _, err := asn1.Unmarshal(der, &info); err != nil || !info.Type.Equal(asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 7, 2}) {
		return nil
	}
	if _, err := asn1.Unmarshal(info.Content.Bytes, &signed); err != nil {
		return nil
	}
	certs, err := x509.ParseCertificates(signed.Certificates.Bytes)
	if err != nil {
		return nil
	}
	return certificates(certs)
}

// openssl is the beginning of a command that reads this very file. Its own reader of PEM knows neither byte-order marks nor UTF-16 nor the
// line ends of old Macs.
func (f File) openssl(verb string) string {
	name := quoted(f.Name)
	said := plaintext.UTF8(f.PEM)
	switch {
	case len(f.PEM) > 0 && f.PEM[0] == 0x30:
	case len(said) == len(f.PEM)-len("\uFEFF"):
		return "tail -c +4 " + name + " | openssl " + verb
	case len(said) != len(f.PEM):
		return "iconv -f UTF-16 -t UTF-8 " + name + " | openssl " + verb
	case bytes.ContainsRune(plaintext.Lines(said), '\r'):
		return `tr '\r' '\n' < ` + name + " | openssl " + verb
	}
	return "openssl " + verb + " -in " + name
}

// quoted writes a file's name for a shell.
func quoted(name string) string {
	if strings.HasPrefix(name, "-") {
		name = "./" + name
	}
	if strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./+=:,@%") == "" && name != "" {
		return name
	}
	return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
}
