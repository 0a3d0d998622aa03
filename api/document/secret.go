package document

import (
	"time"

	"github.com/skeinlb/skein/state"
)

// SecretStatus is a secret of the store. Its value is never shown.
type SecretStatus struct {
	Name  string    `json:"name"`
	Lines []int     `json:"lines"` // of the configuration, where it is used
	By    string    `json:"by,omitempty"`
	At    time.Time `json:"at,omitzero"` // when it got its value
}

// SecretList is the document at /v1/secrets.
type SecretList struct {
	AsOf    AsOf           `json:"as_of"`
	Secrets []SecretStatus `json:"secrets"`
}

// MaxSecret is the longest value of a secret, in bytes.
const MaxSecret = state.MaxSecret

// SecretRequest gives a secret its value.
type SecretRequest struct {
	Value string `json:"value"` // 1 byte to 2 MiB

	BasedOn *uint64 `json:"based_on,omitempty"` // the log index of the version to replace; 0: there must be none
}

// SecretRemoved is the answer to a removal.
type SecretRemoved struct {
	Name string `json:"name"`
}
