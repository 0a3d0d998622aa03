package keepalived

import (
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// udpCheck makes c the check that a UDP_CHECK describes.
func (r *reader) udpCheck(n node, c *draft.Block) {
	c.Name = "udp"
	payload, sends := n.find("payload")
	reply, answers := n.find("require_reply")
	if sends {
		c.Set("hex", "true")
		c.Set("send", draft.Quote(strings.Join(payload.words[1:], " ")))
	}
	if answers {
		c.Add(&draft.Block{Kind: "expect", Bare: true})
	}
	_, least := n.find("min_reply_length")
	_, most := n.find("max_reply_length")
	if least || most || answers && len(reply.words) > 1 { // keepalived compares the beginning, with wildcards
		r.note(n, draft.Changed, "the check accepts a response of any content and length", `write a part of a good response in expect { body = "..." }`)
	}
}
