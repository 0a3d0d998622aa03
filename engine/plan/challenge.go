package plan

import (
	"bytes"
	"sync/atomic"

	"github.com/skeinlb/skein/internal/config"
)

// ChallengePath is where certificate authorities ask for the proof that a host's name is ours (RFC 8555 8.3).
const ChallengePath = config.ChallengePath

// Challenges are the answers to what certificate authorities ask by HTTP. The zero value has none. Any goroutine may use it.
type Challenges struct {
	byToken atomic.Pointer[map[string]*Action]
}

// Set replaces the answers, by their tokens.
func (c *Challenges) Set(answers map[string]string) error {
	if len(answers) == 0 {
		c.byToken.Store(nil)
		return nil
	}
	all := make(map[string]*Action, len(answers))
	for token, text := range answers {
		r, err := newReply(200, "", "application/octet-stream", text, nil)
		if err != nil {
			return err
		}
		all[token] = &Action{Name: "acme", Reply: r}
	}
	c.byToken.Store(&all)
	return nil
}

// Answer returns what is done with a request for path when it is such a question, and nil for any other.
func (c *Challenges) Answer(path []byte) *Action {
	all := c.byToken.Load()
	if all == nil || !bytes.HasPrefix(path, []byte(ChallengePath)) {
		return nil
	}
	return (*all)[string(path[len(ChallengePath):])]
}
