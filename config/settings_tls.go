package config

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

// tlsOptionSettings is the table of a frontend's tls_options.
var tlsOptionSettings = settings[FrontendTLS]{
	{word: "min_version", text: func(t *FrontendTLS) string { return t.MinVersion.String() }},
	{
		word: "strict_names", always: true,
		value: plainField(booleans(), func(t *FrontendTLS) *bool { return &t.StrictNames }),
		help:  "clients with no or an unknown SNI name get the alert `unrecognized_name` instead of the first certificate",
	},
	{word: "profile", text: func(t *FrontendTLS) string { return textIf(t.OldClients, "old") }},
}

// backendTLSSettings is the table of a backend's tls block. Its texts are phrases of one line.
var backendTLSSettings = settings[BackendTLS]{
	{word: "name", text: describeServerName},
	{
		word: "verify_name", level: 10,
		value: plainField(negated(), func(t *BackendTLS) *bool { return &t.AnyName }),
		text:  func(t *BackendTLS) string { return textIf(t.AnyName, "any name") },
		help: "With `false`, skein accepts any certificate that `ca` has issued, as HAProxy does without `sni` and " +
			"`verifyhost`. Use this only with a private CA.",
	},
	{word: "profile", text: func(t *BackendTLS) string { return textIf(t.Old, "profile old") }},
	{
		word:  "verify",
		value: plainField(negated(), func(t *BackendTLS) *bool { return &t.Unchecked }),
		text:  func(t *BackendTLS) string { return textIf(t.Unchecked, "unverified") },
		help:  "With `false`, skein accepts any certificate. An attacker on the network can then read and change all traffic.",
	},
	{word: "ca", text: describeServerCA},
	{
		word: "certificate",
		text: func(t *BackendTLS) string { return textIf(t.Certificate != "", "with certificate "+t.Certificate) },
	},
}

// describeBackendTLS returns a line such as "as app.example.com, unverified".
func describeBackendTLS(t *BackendTLS) string {
	if t == nil {
		return ""
	}
	var phrases []string
	for _, s := range backendTLSSettings {
		switch {
		case !s.isSet(t):
		case s.text != nil:
			phrases = append(phrases, s.text(t))
		default:
			phrases = append(phrases, s.word+" "+s.value.show(t))
		}
	}
	return strings.Join(phrases, ", ")
}

func describeServerName(t *BackendTLS) string {
	switch {
	case t.ByHost:
		return "as ${host}"
	case t.Name != "":
		return "as " + t.Name
	}
	return "yes"
}

func describeServerCA(t *BackendTLS) string {
	sum := sha256.Sum256([]byte(t.CA))
	return textIf(t.CA != "", fmt.Sprintf("by certificate %x", sum[:4]))
}
