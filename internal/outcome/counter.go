package outcome

import (
	"hash/crc32"
	"math/rand/v2"
	"net/netip"
	"time"
)

const (
	// These bound the Counters of all loops of a node together.
	nodeCells, nodeSamples = 8192, 4096
	// A cell keeps its first attempts, and then ever fewer.
	keptWhole = 32
)

// Label is what a loop knows of an attempt, in a form that is cheap to compare.
type Label[L any] interface {
	comparable
	// Describe is called outside the loop. text turns the bytes given to Add into Attempt.Path.
	Describe() (p Place, c Cause, text func([]byte) string)
	// Coarse returns the label without route, backend and server.
	Coarse() L
}

// Counter counts the attempts of one loop. The number for each label is exact. Clients, paths and
// times are sampled, so that the work beside the loop does not grow with the traffic. It allocates
// nothing once it has grown. One goroutine at a time may use it.
type Counter[L Label[L]] struct {
	maxCells, maxSamples int

	index   map[L]int32
	cells   []counted[L]
	samples []sampled
	details []byte
	last    int32 // The cell of the last attempt.
}

type counted[L any] struct {
	label   L
	total   uint32
	skip    uint32 // So many further attempts only add to the weight of the sample newest.
	newest  int32
	samples int32
	clients Distinct
	detail  []byte // It is a part of details.
}

type sampled struct {
	client netip.Addr
	took   time.Duration
	cell   int32
	weight uint32
	length uint8
	path   [MaxPath]byte
}

// NewCounter returns a Counter for one of so many loops.
func NewCounter[L Label[L]](loops int) *Counter[L] {
	return &Counter[L]{maxCells: max(nodeCells/loops, 512), maxSamples: max(nodeSamples/loops, 128), index: map[L]int32{}}
}

// Add counts one attempt.
func (c *Counter[L]) Add(label L, client netip.Addr, path []byte, took time.Duration) {
	if len(c.cells) == 0 || c.cells[c.last].label != label {
		c.last = c.find(label)
	}
	cell := &c.cells[c.last]
	cell.total++
	// A new client is kept out of turn, so that one who floods a place does not hide the others.
	newcomer := cell.clients.Add(HashClient(client)) && cell.samples < 4*keptWhole
	extra := len(c.samples) - len(c.cells)
	full := extra >= c.maxSamples && cell.total > 1
	if full || cell.skip > 0 && !newcomer {
		cell.skip -= min(cell.skip, 1)
		c.samples[cell.newest].weight++
		return
	}
	if cell.skip == 0 {
		cell.newest = int32(len(c.samples))
		if 2*extra > c.maxSamples {
			cell.skip = rand.Uint32N(4 * cell.total)
		} else {
			cell.skip = rand.Uint32N(cell.total/keptWhole*2 + 1)
		}
	}
	s := sampled{client: client, took: took, cell: c.last, weight: 1}
	s.length = uint8(copy(s.path[:], path))
	c.samples = append(c.samples, s)
	cell.samples++
}

// Explain adds the text of an error to the attempt that was added last. A cell keeps its first one.
func (c *Counter[L]) Explain(text []byte) {
	if cell, from := &c.cells[c.last], len(c.details); len(cell.detail) == 0 {
		c.details = append(c.details, text[:min(len(text), MaxDetail)]...)
		cell.detail = c.details[from:]
	}
}

// find returns the cell of a label. Beyond maxCells, only coarse labels get a new one. Their
// number is bounded by the frontends and the causes.
func (c *Counter[L]) find(label L) int32 {
	i, known := c.index[label]
	if !known && len(c.cells) >= c.maxCells {
		label = label.Coarse()
		i, known = c.index[label]
	}
	if !known {
		i = int32(len(c.cells))
		c.index[label] = i
		c.cells = append(c.cells, counted[L]{label: label})
	}
	return i
}

// Drain appends what has been counted to cells, and empties c.
func (c *Counter[L]) Drain(cells []Cell) []Cell {
	first, room := len(cells), make([]Attempt, len(c.samples))
	texts := make([]func([]byte) string, len(c.cells))
	for i := range c.cells {
		from := &c.cells[i]
		cell := Cell{Clients: from.clients, Samples: room[:0:from.samples]}
		cell.Place, cell.Cause, texts[i] = from.label.Describe()
		cell.Detail = CleanDetail(from.detail)
		cells, room = append(cells, cell), room[from.samples:]
	}
	for i := range c.samples {
		s := &c.samples[i]
		cell := &cells[first+int(s.cell)]
		cell.Samples = append(cell.Samples, Attempt{
			Client: s.client.Unmap(), Path: texts[s.cell](s.path[:s.length]), Took: s.took, Weight: uint64(s.weight),
			pathSum: crc32.ChecksumIEEE(s.path[:s.length]),
		})
	}
	clear(c.index)
	clear(c.cells) // Labels point into a plan, which may be an old one.
	c.cells, c.samples, c.details = c.cells[:0], c.samples[:0], c.details[:0]
	return cells
}
