package parse

import (
	"github.com/hashicorp/hcl/v2"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// bytesPerSign is the memory that the HCL parser needs at its peak for each line end and
// punctuation mark. It was measured with a list of networks, and is lower for blocks.
const bytesPerSign = 350

// CheckMemory returns an error if parsing src would take more than budget bytes. A text that is no
// larger than the stored one passes, because that one has fitted.
func CheckMemory(file string, src, stored []byte, budget int64) config.Diagnostics {
	signs := syntax.Signs(src)
	need := int64(signs) * bytesPerSign
	if need <= budget || signs <= syntax.Signs(stored) {
		return nil
	}
	p := NewParser(file, nil)
	p.Errorf(hcl.Range{Filename: file, Start: hcl.InitialPos, End: hcl.InitialPos},
		"write a long list as a heredoc or in a file of its own, or give the host more memory",
		"reading this configuration would take about %d MiB, and the agent can spare %d MiB",
		need>>20, budget>>20)
	return p.Found()
}
