package cache

import (
	"sync/atomic"

	"github.com/skeinlb/skein/engine/internal/message"
)

// leastRun is the shortest part of a body in which it is stored, but for the last: each goes to clients by itself.
const leastRun = 8 << 10

// MaxHead bounds the head of an answer that is stored, together with its key.
const MaxHead = maxRun

// Key is where an answer stands. Nobody gets an answer that another route or backend has given.
type Key struct {
	Hash  uint64 // of URL
	URL   []byte // scheme, host, path and query
	Scope string // the route
	From  string // the backend
}

// Object is an answer. What of it is memory of the cache can be read between Find or Begin and Release.
type Object struct {
	// Immutable once it is found.
	hash   uint64
	url    string
	scope  string
	from   string
	varies string // names and values of the request's fields that the answer depends on
	Status int
	Life   Life
	head   run
	length int // of the head
	body   *body

	NeverIndexed uint64     // The server has marked these names in HTTP/2. The cache only keeps them.
	File         FileChoice // The cache only keeps it.

	Uses atomic.Int32 // The store of compressed bodies counts them. The cache only keeps it.

	next atomic.Pointer[Object] // in the table
	refs atomic.Int32           // readers, and the table
	used atomic.Bool            // since eviction has come by

	newer, older *Object // under the cache's lock
}

// FileChoice identifies the index or fallback that has answered, if a header rule depends on that.
type FileChoice struct {
	Candidates uint32 // A hash of the names that could answer; 0: no rule depends on them.
	Number     uint32 // The one that has answered, from 1; 0: none of them.
}

// Serves reports whether the choice of a stored answer means something to a request. It does not if
// the answer is older than the request's rules.
func (c FileChoice) Serves(request FileChoice) bool {
	return request.Candidates == 0 || request.Candidates == c.Candidates
}

// body is what answers consist of behind their heads. One that was validated has the same as before.
type body struct {
	refs  atomic.Int32
	parts []part
	size  int64
}

type part struct {
	run
	n int
}

// Acquire lends o once more, unless it has gone.
func (o *Object) Acquire() bool {
	for {
		n := o.refs.Load()
		if n == 0 {
			return false
		}
		if o.refs.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// Release gives o back.
func (c *Cache) Release(o *Object) {
	if o.refs.Add(-1) == 0 { // nobody can take it any more
		c.mu.Lock()
		c.free(o)
		c.mu.Unlock()
	}
}

func (c *Cache) free(o *Object) {
	c.arena.give(o.head)
	if o.body.refs.Add(-1) == 0 {
		for _, p := range o.body.parts {
			c.arena.give(p.run)
		}
	}
}

// Begin returns an answer whose body is still to come, or nil when there is no room. head is its text. It is the caller's alone until Add.
func (c *Cache) Begin(k Key, asked Asked, p *message.Response, life Life, head []byte) *Object {
	return c.begin(k, asked, p, life, head, &body{})
}

func (c *Cache) begin(k Key, asked Asked, p *message.Response, life Life, head []byte, b *body) *Object {
	o := &Object{hash: k.Hash, url: string(k.URL), scope: k.Scope, from: k.From, varies: variesOf(p, asked), Status: p.Status, Life: life, length: len(head), body: b}
	size := len(head) + len(o.url) + len(o.scope) + len(o.varies) // the key is on the heap, but counts: clients choose its length
	if size > MaxHead {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	r, ok := c.room(size, size)
	if !ok {
		return nil
	}
	o.head = r
	o.refs.Store(1)
	b.refs.Add(1)
	copy(c.arena.bytes(r), head)
	return o
}

// Renewed returns o with another head, after its server has said that it is still good; nil when there is no room.
func (c *Cache) Renewed(o *Object, k Key, asked Asked, p *message.Response, life Life, head []byte) *Object {
	return c.begin(k, asked, p, life, head, o.body)
}

// Ready returns how many bytes Append takes now; 0: there is no room for more. expected is how many are still to come; 0: nobody knows.
func (c *Cache) Ready(o *Object, expected int64) int {
	b := o.body
	if n := len(b.parts); n > 0 {
		if left := b.parts[n-1].size() - b.parts[n-1].n; left > 0 {
			return left
		}
	}
	if expected == 0 {
		expected = max(b.size, 4*pageSize)
	}
	want := int(min(expected, maxRun))
	c.mu.Lock()
	r, ok := c.room(want, min(want, leastRun))
	c.mu.Unlock()
	if !ok {
		return 0
	}
	b.parts = append(b.parts, part{run: r})
	return r.size()
}

// Append adds to the body of an answer that is the caller's alone, no more than Ready has said.
func (c *Cache) Append(o *Object, data []byte) {
	if len(data) > 0 {
		p := &o.body.parts[len(o.body.parts)-1]
		n := copy(c.arena.bytes(p.run)[p.n:], data)
		p.n += n
		o.body.size += int64(n)
	}
}

// Whole says that the body of an answer is complete: what it has too much goes back.
func (c *Cache) Whole(o *Object) {
	if n := len(o.body.parts); n > 0 {
		p := &o.body.parts[n-1]
		c.mu.Lock()
		p.run = c.arena.trim(p.run, p.n)
		c.mu.Unlock()
	}
}

// Head is the text of o's head, without the fields that were added on the way.
func (c *Cache) Head(o *Object) []byte { return c.arena.bytes(o.head)[:o.length] }

// Size is the length of o's body.
func (o *Object) Size() int64 { return o.body.size }

// Reader is a place in the body of an answer.
type Reader struct {
	part, at int
}

// At returns the place of a byte.
func (o *Object) At(at int64) Reader {
	var r Reader
	for r.part < len(o.body.parts) && at >= int64(o.body.parts[r.part].n) {
		at -= int64(o.body.parts[r.part].n)
		r.part++
	}
	r.at = int(at)
	return r
}

// Next returns what comes next of o's body, as much as lies together and at most that many bytes.
func (c *Cache) Next(o *Object, r *Reader, most int) []byte {
	for r.part < len(o.body.parts) {
		p := o.body.parts[r.part]
		if r.at < p.n {
			b := c.arena.bytes(p.run)[r.at:min(p.n, r.at+most)]
			r.at += len(b)
			return b
		}
		if r.part+1 == len(o.body.parts) { // more may come
			return nil
		}
		r.part, r.at = r.part+1, 0
	}
	return nil
}
