package exchange

// A transfer that has moved bulkFrom bytes in large pieces is bulk. All bulk transfers of a loop
// together move lap bytes in an iteration, by turns. So a small request waits for no more than
// that. A turn lasts over several iterations, up to share bytes: shorter ones leave more data in
// the sockets, where it grows cold.
const (
	bulkFrom   = ScratchSize
	largePiece = 16 << 10
	lap        = 256 << 10
	share      = 1 << 20
)

// Streak counts the bytes that a transfer has moved in large pieces without a small one between.
type Streak int32

// bulk has the transfers that wait for their turn.
type bulk struct {
	moved   int
	waiting []turn
	next    int // So many of waiting have had their turn.
	queued  map[turn]bool
	serving bool // One of them has its turn.

	had   int  // The first that waits has moved so much in its turn.
	stays bool // It has asked for more.
}

// Moved notes a piece of a transfer. A piece that the kernel has moved without a copy costs less.
func (g *Group) Moved(s *Streak, n int, spliced bool) {
	if n < largePiece {
		*s = 0
		return
	}
	if *s < bulkFrom {
		*s += Streak(min(n, bulkFrom))
		return
	}
	if spliced {
		n /= 4
	}
	g.bulk.moved += n
}

// Waits reports whether a transfer has to wait for its turn. It then asks for one with Later.
func (g *Group) Waits(s Streak) bool { return s >= bulkFrom && g.bulk.taken() }

// taken reports whether the iteration's allowance is spent, or others wait for it.
func (b *bulk) taken() bool { return b.moved >= lap || !b.serving && b.next < len(b.waiting) }

// Later gives r a turn after the bulk transfers that wait already.
func (g *Group) Later(r Runner, serial uint64) { g.bulk.add(turn{r, serial}) }

func (b *bulk) add(t turn) {
	if b.queued == nil {
		b.queued = map[turn]bool{}
	}
	if b.serving && t == b.waiting[b.next] {
		b.stays = true
	} else if !b.queued[t] {
		b.queued[t] = true
		b.waiting = append(b.waiting, t)
	}
}

// Yield is Later for an exchange.
func (g *Group) Yield(x *Exchange) { g.Later(x, x.serial) }

// serve gives turns until the iteration's share has moved.
func (b *bulk) serve() {
	b.moved = 0
	if len(b.waiting) == 0 {
		return
	}
	b.serving = true
	for end := len(b.waiting); b.next < end && b.moved < lap; {
		t, before := b.waiting[b.next], b.moved
		b.stays = false
		t.of.Run(t.serial)
		b.had += b.moved - before
		if b.stays && b.moved >= lap && b.had < share {
			break
		}
		b.waiting[b.next], b.had = turn{}, 0
		b.next++
		if b.stays {
			b.waiting = append(b.waiting, t)
		} else {
			delete(b.queued, t)
		}
	}
	b.serving = false
	if rest := b.waiting[b.next:]; len(rest) <= b.next {
		n := copy(b.waiting, rest)
		clear(b.waiting[n:])
		b.waiting, b.next = b.waiting[:n], 0
	}
}
