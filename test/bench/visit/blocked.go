package visit

import (
	"context"
	"sync/atomic"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"github.com/quic-go/quic-go/qlog"
	"github.com/quic-go/quic-go/qlogwriter"
)

// CountBlocked returns a function that tells how often the client has used up a window of the
// server. The client must use HTTP/3, and must not have sent a request yet.
func (c *Client) CountBlocked() func() int {
	trace := new(blockedTrace)
	config := c.http.Transport.(*http3.Transport).QUICConfig
	config.Tracer = func(context.Context, bool, quic.ConnectionID) qlogwriter.Trace { return trace }
	return func() int { return int(trace.frames.Load()) }
}

// blockedTrace counts the frames DATA_BLOCKED and STREAM_DATA_BLOCKED that are sent.
type blockedTrace struct{ frames atomic.Int64 }

func (t *blockedTrace) AddProducer() qlogwriter.Recorder { return t }

func (t *blockedTrace) Close() error { return nil }

func (t *blockedTrace) RecordEvent(event qlogwriter.Event) {
	sent, _ := event.(qlog.PacketSent)
	for _, f := range sent.Frames {
		switch f.Frame.(type) {
		case *qlog.DataBlockedFrame, *qlog.StreamDataBlockedFrame:
			t.frames.Add(1)
		}
	}
}
