package node

import (
	"bytes"
	"testing"

	"github.com/skeinlb/skein/admin/evidence"
)

func TestTheMetricsOfABundleAreNotKeptBeyondTheCut(t *testing.T) {
	var p page
	half := make([]byte, evidence.MaxFile/2)
	for range 8 {
		p.Write(half)
	}
	if n := p.body.Len(); n > 3*len(half) || !bytes.HasSuffix(evidence.Cut(p.body.Bytes(), false), []byte("(cut here)\n")) {
		t.Errorf("%d bytes are kept; want just enough to show that the text was cut", n)
	}
}
