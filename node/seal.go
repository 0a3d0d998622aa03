package node

import (
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/state/cert"
)

// sealer seals and opens with the seal keys that the cluster has at that moment.
type sealer struct{ cluster *cluster.Cluster }

func (s sealer) Seal(purpose string, b []byte) ([]byte, error) {
	return s.cluster.SealKey().Seal(purpose, b)
}

func (s sealer) Open(purpose string, sealed []byte) ([]byte, error) {
	return s.cluster.SealKey().Open(purpose, sealed)
}

// lastingKey returns the cluster's first seal key. It is for what all nodes must compute alike
// whenever they were started: the hashes of limits, and the reset tokens of QUIC.
func lastingKey(keys cert.SealKey) []byte {
	return keys[max(0, len(keys)-len(cert.NewSealKey())):]
}
