package lab

import "testing"

func TestFreePortsDiffer(t *testing.T) {
	seen := map[int]bool{}
	for range 1000 {
		port, err := FreePort()
		if err != nil || seen[port] {
			t.Fatalf("after %d ports: got %d, %v; want a new one", len(seen), port, err)
		}
		seen[port] = true
	}
}

// Each pool stands for a process. The second one takes more ports than there are.
func TestReservedPortsAreNotGivenToOthers(t *testing.T) {
	var first, second portPool
	t.Cleanup(func() {
		for _, l := range append(first.reserved, second.reserved...) {
			l.Close()
		}
	})
	kept, err := first.take()
	if err != nil {
		t.Fatal(err)
	}
	for range 200_000 {
		if port, err := second.take(); err != nil || port == kept {
			t.Fatalf("got %d, %v; want another port than %d", port, err, kept)
		}
	}
}
