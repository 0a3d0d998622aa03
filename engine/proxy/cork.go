package proxy

// HTTP/2 brings an upload in frames of 16 KiB. Passed on one by one, each would cost a packet and a
// wake-up of the server. So the kernel holds back their ends until the loop's iteration is over.

// corkFrom is the least piece that waits for the next ones.
const corkFrom = 4 << 10

// corks reports whether the end of a piece of n bytes may wait, and then has uncork send it. A slow
// upload has no next piece, and would only pay that system call.
func (s *server) corks(n int) bool {
	stream, framed := s.x.Asker().(*h2stream)
	if !framed || n < corkFrom || s.local || !stream.m.bulk {
		return false
	}
	if !s.corked {
		s.corked, s.w.corked = true, append(s.w.corked, s)
	}
	return true
}

// uncork ends an iteration. A connection that has been closed meanwhile holds nothing.
func (w *Worker) uncork() {
	for _, s := range w.corked {
		s.corked = false
		if s.held {
			s.push()
		}
	}
	clear(w.corked)
	w.corked = w.corked[:0]
}
