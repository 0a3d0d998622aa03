package revisions

import (
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

// bytesPerSecretByte is the memory that a byte of a secret takes at the peak: in the log, in a
// snapshot, and in its previous value. With 256 MiB, an agent ends at ten secrets of 2 MiB.
const bytesPerSecretByte = 20

// refuseLargeSecrets returns an error if the secrets would outgrow the budget with this value. One
// that is hardly larger than the value which it replaces always passes, so that a cluster that has
// stored more can still change a password or remove a user.
func refuseLargeSecrets(v *state.View, name string, value []byte, budget int64) error {
	const leeway = 16 << 10
	old, _ := v.Secret(name)
	size := len(value) - len(old.Value)
	if size <= leeway {
		return nil
	}
	for _, s := range v.Secrets {
		size += len(s.Value)
	}
	if need := int64(size) * bytesPerSecretByte; need > budget {
		return document.Errorf(document.CodeBadRequest, "remove a secret that is not in use, or give the host more memory",
			"with secret %q, all secrets would take about %d MiB, and the agent can spare %d MiB", name, need>>20, budget>>20)
	}
	return nil
}
