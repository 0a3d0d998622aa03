package h1

import "bytes"

// Split finds Method and the names and values of Fields in a head that AppendHead has written, and
// sets N. It checks nothing and interprets no field, which takes most of the time of Parse. So it
// must never get bytes from outside, and the other members of r mean nothing afterwards.
func (r *Request) Split(b []byte) {
	r.reset(b)
	r.Method, _, _ = bytes.Cut(b, []byte{' '})
	for at := bytes.IndexByte(b, '\n') + 1; ; {
		line := b[at:]
		lf := bytes.IndexByte(line, '\n')
		if lf == len("\r") {
			r.N = at + len("\r\n")
			return
		}
		colon := bytes.IndexByte(line, ':')
		if colon < 0 || colon >= lf {
			return
		}
		*r.field() = Field{Name: line[:colon], Value: trim(line[colon+1 : lf-1])}
		at += lf + 1
	}
}
