package h2

// Stream is one stream of a Conn. Its owner keeps it for as long as the exchange on it lasts, which may be longer than the peer is interested.
type Stream struct {
	ID    uint32
	Owner any // of whoever has the Conn

	sendable int   // bytes that the peer takes
	due      int   // bytes that it may still send before it is told that there is room again
	owed     int   // bytes that have come and that the owner has not taken yet
	got      int   // It counts the bytes that have come, up to Total.
	boost    int   // Its window is larger than the first one by so much.
	opened   int64 // The peer has opened it at this time.
	left     int64 // of the body, by its Content-Length; -1: it did not say
	counted  bool  // as one of those that the peer may have open
	headed   bool  // the head of the response has come
	ended    bool  // the peer has said all
	said     bool  // we have
	closed   bool  // nothing more is sent or expected

	tuning

	Bodiless bool // of a request whose response has no body, whatever its Content-Length says

	// NeverIndexed has the names that are sent so on this stream. The owner adds those that have
	// arrived so on the other side.
	NeverIndexed NameSet

	Urgency     uint8 // 0 is the most urgent (RFC 9218)
	Incremental bool
}

// Ended says that the peer has said all.
func (s *Stream) Ended() bool { return s.ended }

// Unheard says that we have said all, and the peer has not.
func (s *Stream) Unheard() bool { return s.said && !s.ended && !s.closed }

// Closed says that the stream is over: nothing can be sent.
func (s *Stream) Closed() bool { return s.closed }

// Blocked says that the peer takes nothing on this stream now, whatever room the connection has.
func (s *Stream) Blocked() bool { return s.closed || s.sendable <= 0 }
