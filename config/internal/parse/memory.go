package parse

import (
	"github.com/hashicorp/hcl/v2"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// bytesPerToken is the memory that a reload needs at its peak for each token. With 256 MiB, an
// agent reloads a list of 70,000 networks, each of five tokens, and ends at 80,000.
const bytesPerToken = 400

// CheckMemory returns an error if parsing src would take more than budget bytes. A text of about
// the size of the stored one passes, because that one has fitted and must remain editable.
func CheckMemory(file string, src, stored []byte, budget int64) config.Diagnostics {
	tokens := syntax.CountTokens(syntax.FromFile(src))
	need := int64(tokens) * bytesPerToken
	if need <= budget {
		return nil
	}
	if fitted := syntax.CountTokens(stored); tokens <= fitted+fitted/100 {
		return nil
	}
	p := NewParser(file, nil)
	p.Errorf(hcl.Range{Filename: file, Start: hcl.InitialPos, End: hcl.InitialPos},
		"write a long list as a heredoc or in a file of its own, or give the host more memory",
		"reading this configuration would take about %d MiB, and the agent can spare %d MiB",
		need>>20, budget>>20)
	return p.Found()
}
