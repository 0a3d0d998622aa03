package parse

import (
	"github.com/hashicorp/hcl/v2"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// bytesPerToken is the memory that a reload needs at its peak for each token. With 256 MiB, an
// agent reloads a list of 70,000 networks, each of five tokens, and ends at 80,000.
const bytesPerToken = 400

// CheckMemory returns an error if parsing src would take more than budget bytes. If the stored text
// exceeds that too, one of about its size passes, because it has fitted and must remain editable.
func CheckMemory(file string, src, stored []byte, budget int64) config.Diagnostics {
	tokens := syntax.CountTokens(syntax.FromFile(src))
	need := int64(tokens) * bytesPerToken
	if need <= budget {
		return nil
	}
	// A stored text within the budget gives no leeway, or a list could outgrow it in small steps.
	fitted := syntax.CountTokens(stored)
	if int64(fitted)*bytesPerToken > budget && tokens <= fitted+fitted/100 {
		return nil
	}
	p := NewParser(file, nil)
	p.Errorf(hcl.Range{Filename: file, Start: hcl.InitialPos, End: hcl.InitialPos},
		"write a long list as a heredoc or in a file of its own, or give the host more memory",
		"reading this configuration would take about %d MiB, and the agent can spare %d MiB",
		need>>20, budget>>20)
	return p.Found()
}
