package api

// LastStatus is what the last round of Observe has found.
func (s *Server) LastStatus() *Status { return s.seen.status.Get() }
