package document

import "time"

// CertificateStatus is a certificate of the store. Keys are never shown.
type CertificateStatus struct {
	Name     string        `json:"name"`
	Chains   []ChainStatus `json:"chains"`
	NotAfter time.Time     `json:"not_after"` // of the chain that ends first
	DaysLeft int           `json:"days_left"` // until then; negative: since then
	UsedBy   []string      `json:"used_by"`   // frontends
	By       string        `json:"by,omitempty"`
	At       time.Time     `json:"at,omitzero"` // of the last import, or when it was issued

	Replaced bool `json:"replaced,omitempty"` // the certificate before the last import is kept for a rollback

	Withdrawn bool `json:"withdrawn,omitempty"` // Its file is gone, so certificates = "*" does not choose it.

	Renewal *RenewalStatus `json:"renewal,omitempty"` // of one that the cluster orders by itself

	PostQuantumRenewal *RenewalStatus `json:"post_quantum_renewal,omitempty"` // of its ML-DSA chain, if the acme block has post_quantum
}

// ChainStatus is a chain of a certificate, by what its leaf says.
type ChainStatus struct {
	Algorithm   string    `json:"algorithm"` // "ecdsa", "ed25519", "mldsa", "mtc", "rsa"
	Key         string    `json:"key"`       // "ECDSA P-256"
	Names       []string  `json:"names"`
	Issuer      string    `json:"issuer"`
	SelfSigned  bool      `json:"self_signed"`
	Serial      string    `json:"serial"`
	Fingerprint string    `json:"fingerprint"` // SHA-256
	NotBefore   time.Time `json:"not_before"`
	NotAfter    time.Time `json:"not_after"`
	EndsWith    string    `json:"ends_with,omitempty"` // an intermediate that ends before the leaf; not_after is its end
	Length      int       `json:"length"`
	Chain       string    `json:"chain,omitempty"` // PEM; of one certificate alone
	Error       string    `json:"error,omitempty"` // why it cannot be read

	SupersededBy     string    `json:"superseded_by,omitempty"`     // the renewal that certificates = "*" chooses instead
	PreviousNotAfter time.Time `json:"previous_not_after,omitzero"` // the end of the replaced chain that is served until not_before
	PreviousNames    []string  `json:"previous_names,omitempty"`    // the names of that chain
}

// CertificateList and CertificateDocument are the documents at /v1/certificates and below.
type (
	CertificateList struct {
		AsOf         AsOf                `json:"as_of"`
		Certificates []CertificateStatus `json:"certificates"`
	}
	CertificateDocument struct {
		AsOf AsOf `json:"as_of"`
		CertificateStatus
	}
)

// CertificateRequest imports a certificate: PEM files, chains and keys in any order.
type CertificateRequest struct {
	Files  []CertificateFile `json:"files"`            // the certificate, its chain and its key
	Client bool              `json:"client,omitempty"` // backends show it to servers: it needs no alternative name and no serverAuth

	BasedOn *uint64 `json:"based_on,omitempty"` // the log index of the version to replace; 0: there must be none
}

// CertificateFile is one of them.
//
// It is a PEM file in a CertificateRequest.
type CertificateFile struct {
	Name string `json:"name"` // for messages only
	PEM  string `json:"pem"`
}

// CertificateImported is the answer: what is stored under the name now, and what will not work for
// long or not for everybody.
//
// It is the response to a CertificateRequest, with warnings such as a near expiry.
type CertificateImported struct {
	CertificateStatus
	Warnings []string `json:"warnings"`
}

// CertificateRemoved is the answer to a removal.
type CertificateRemoved struct {
	Name string `json:"name"`
}

// RenewalStatus is how it stands with a certificate that the cluster orders and renews by itself.
//
// It has the state of the ACME order, the time of the next renewal, and the last failure.
type RenewalStatus struct {
	Authority   string    `json:"authority"`            // URL of the one that is asked
	Staging     bool      `json:"staging"`              // what is shown is for trials: no browser trusts it
	Ordering    bool      `json:"ordering"`             // an order is under way
	At          time.Time `json:"at,omitzero"`          // when it is renewed
	Explanation string    `json:"explanation,omitzero"` // URL at which the authority says why then
	Failures    int       `json:"failures"`             // in a row, since the last certificate
	Error       string    `json:"error,omitempty"`      // the last one
	FailedAt    time.Time `json:"failed_at,omitzero"`
	RetryAt     time.Time `json:"retry_at,omitzero"` // not before
}

// AccountStatus is the cluster's account at the authority that the configuration names.
type AccountStatus struct {
	Authority string   `json:"authority"`
	URL       string   `json:"url,omitempty"` // empty: the authority does not know it yet
	Contact   []string `json:"contact"`

	KeyChanging time.Time `json:"key_changing,omitzero"` // since when another key is wanted; zero: none is
	KeyProblem  string    `json:"key_problem,omitempty"` // why it has not been changed yet
}

// LocalRoot is the root of the authority that issues the certificates named "local:...".
type LocalRoot struct {
	PEM     string    `json:"pem"` // the certificate, without its key
	Created time.Time `json:"created"`
}
