package h2

// Bounds of what a client may do that brings no request further. They are refilled by time, and by requests that are answered. Servers have none: the
// operator has chosen them, and one that resets what it has answered early does so for every upload.
const (
	// Frames that only make work: SETTINGS, PING, PRIORITY, empty ones, and a WINDOW_UPDATE for less than windowBytes that were sent. Clients of gRPC send a
	// PING for what comes in one go, however short it is.
	nuisances        = 800
	nuisancesEach    = 4       // for each request that is begun
	nuisancesData    = 2       // for each frame of a body, in either direction
	windowBytes      = 1 << 10 // Go's clients send two for 4 KiB, thousands in a row when they have been busy
	nuisanceInterval = 50e6    // ns that bring another

	// Streams that are given up, or that we have to refuse: by then a server may be at work. To cancel is a right of clients, also of many streams at once.
	abuses        = 500
	abuseInterval = 10e6

	// A stream that is reset after so many ns has waited for its response, as a gRPC call does until
	// its deadline. The limit of open streams bounds how often that can happen.
	earnestWait = 5e6

	// maxParts bounds the frames of one header block, whose size is bounded too.
	maxParts = 64
	// shortPart is the length below which a CONTINUATION that is not the last one only makes work.
	shortPart = 256

	// maxSettings bounds the entries of one SETTINGS frame.
	maxSettings = 100

	// oversizedCost is as how many refused streams a header block above the limits counts: all of it has to be decoded.
	oversizedCost = 5
	excessFields  = 100 // so many fields beyond the limits count as one more
)

// patience is what a peer has left of both.
type patience struct {
	nuisance, abuse int
	sent            int // bytes of bodies for which a WINDOW_UPDATE may yet come, those of a stream and those of the connection
	now             int64
	nuisanceAt      int64 // until then time has been counted
	abuseAt         int64
}

func (p *patience) begin() { p.nuisance, p.abuse = nuisances, abuses }

// at lets time pass.
func (p *patience) at(now int64) {
	p.now = now
	if p.nuisanceAt == 0 {
		p.nuisanceAt, p.abuseAt = now, now
	}
	refill(&p.nuisance, nuisances, &p.nuisanceAt, now, nuisanceInterval)
	refill(&p.abuse, abuses, &p.abuseAt, now, abuseInterval)
}

func refill(have *int, most int, at *int64, now, interval int64) {
	if n := (now - *at) / interval; n > 0 {
		*have, *at = int(min(int64(most), int64(*have)+n)), *at+n*interval
	}
}

// moved counts a piece of a body.
func (p *patience) moved(n int) {
	if n > 0 {
		p.nuisance = min(nuisances, p.nuisance+nuisancesData)
	}
}

// widened counts a WINDOW_UPDATE.
func (c *Conn) widened(by int) {
	if by = max(by, windowBytes); c.sent >= by {
		c.sent -= by
		return
	}
	c.annoyed()
}

// annoyed counts a frame that only makes work.
func (c *Conn) annoyed() {
	if c.Client {
		return
	}
	if c.nuisance--; c.nuisance < 0 {
		c.fail(EnhanceYourCalm)
	}
}

// abused counts a stream that was given up.
func (c *Conn) abused() {
	if c.Client {
		return
	}
	if c.abuse--; c.abuse < 0 {
		c.fail(EnhanceYourCalm)
	}
}
