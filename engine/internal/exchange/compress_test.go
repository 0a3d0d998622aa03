package exchange

import (
	"testing"

	"github.com/skeinlb/skein/engine/internal/coding"
	"github.com/skeinlb/skein/engine/internal/once"
)

type awaitedClient struct {
	Client
	room    int
	awaited Awaited
}

func (c *awaitedClient) Room() int          { return c.room }
func (c *awaitedClient) Await(what Awaited) { c.awaited = what }

func TestAClientKeepsItsDeadlineUnlessItOnlyWaitsForTheCompressor(t *testing.T) {
	for _, c := range []struct {
		queued     bool
		room       int
		unsent     string
		what, want Awaited
	}{
		{true, 1, "", Taking, Nothing},
		{false, 1, "", Taking, Taking},
		{true, 0, "", Taking, Taking},
		{true, 1, "x", Taking, Taking},
		{true, 1, "", Ending, Ending},
	} {
		client := &awaitedClient{room: c.room, awaited: Allowed}
		filter := compressor{Client: client, queued: c.queued, encoder: &coding.Encoder{Out: []byte(c.unsent)}}
		if filter.Await(c.what); client.awaited != c.want {
			t.Errorf("%+v: got %v", c, client.awaited)
		}
	}
}

// byteClient always has room for one more byte, so it never resumes its exchange.
type byteClient struct {
	Client
	got int
}

func (c *byteClient) Room() int { return 1 }

func (c *byteClient) Write(p Piece) bool {
	c.got += len(p.Data)
	return true
}

func TestAStoredBodyAsksForAnotherTurnAfterItsShare(t *testing.T) {
	store, client, g := new(once.Store), new(byteClient), new(Group)
	defer store.Clear()
	c := compressor{Client: client, x: &Exchange{g: g}, ended: true}
	defer c.once.Close()
	plain := []byte("plain")
	for i := 0; i < 100 && c.once.State() != once.Comparing; i++ {
		c.once.Copy(plain)
		c.once.Keep(make([]byte, 2*fairPieces))
		c.once.Open(store, 1, int64(len(plain)), coding.Gzip, 0)
	}
	c.once.Compare(plain, true)
	if !c.push() || client.got != fairPieces || g.Turns() != 1 {
		t.Errorf("got %d pieces and %d turns, want %d and 1", client.got, g.Turns(), fairPieces)
	}
}
