package exchange

import (
	"bytes"
	"net/http"
	"slices"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// Bars reports whether the guard of a file or script keeps it from answering. The side then calls
// RefuseFile. name is that below the root, and fallback is as in plan.FileName.
func (x *Exchange) Bars(name []byte, fallback bool) bool {
	if len(x.bars) == 0 || x.fetched {
		return false
	}
	i := slices.IndexFunc(x.bars, func(b plan.Bar) bool { return b.Is(name, fallback) })
	if i >= 0 {
		x.barredBy = x.bars[i].Refusal
	}
	return i >= 0
}

// RefuseFile answers a request for which Bars has returned true.
func (x *Exchange) RefuseFile() {
	switch a := x.barredBy; {
	case a == nil:
		x.refuseLogin()
	case a.Drop != config.Answered:
		x.drop(a.Drop, plan.Dropped)
	case a.Reply != nil && a.Reply.Status >= 400:
		x.Page(a.Reply.Status, plan.Unauthorized, message.OK)
	default:
		x.Page(http.StatusForbidden, plan.Unauthorized, message.OK)
	}
}

// liftBars removes the bars that the client has passed with its login.
func (x *Exchange) liftBars() {
	x.bars = slices.DeleteFunc(x.bars, func(b plan.Bar) bool { return b.Refusal == nil })
}

// stripTrailers removes the vouched headers from trailers that were read together with the head of
// the request in text. Upload removes them from later ones.
func (x *Exchange) stripTrailers(text []byte) []byte {
	const lastChunk = "\n0\r\n" // No trailer looks like it.
	if !x.whole || x.body != message.Unknown {
		return text
	}
	at := bytes.LastIndex(text, []byte(lastChunk))
	if at < 0 {
		return text
	}
	at += len(lastChunk)
	return x.Front.Vouched.StripTrailers(text[:at], text[at:])
}
