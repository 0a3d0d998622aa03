package duplex

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestAQueueKeepsItsBytesAcrossChunks(t *testing.T) {
	source := rand.NewChaCha8([32]byte{})
	random := rand.New(source)
	var q queue
	var model bytes.Buffer
	for step := range 2000 {
		b := make([]byte, random.IntN(5)*chunkSize+random.IntN(3))
		if random.IntN(2) == 0 {
			source.Read(b)
			n, wake := q.put(b, nil)
			if n != min(len(b), capacity-model.Len()) || wake != (n > 0 && model.Len() == 0) {
				t.Fatalf("step %d: put of %d behind %d returns %d, %v", step, len(b), model.Len(), n, wake)
			}
			model.Write(b[:n])
		} else if n, _ := q.take(b); !bytes.Equal(b[:n], model.Next(len(b))) {
			t.Fatalf("step %d: take returns other bytes", step)
		}
		if model.Len() == 0 && q.last != nil {
			t.Fatalf("step %d: an empty queue holds a chunk", step)
		}
	}
}
