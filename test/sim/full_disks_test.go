package sim

import (
	"testing"
	"time"
)

// A log fills the disks of all hosts on the same day. No address can move then, so its holder goes on serving it. Restarts bring the log back.
func TestAnAddressThatCannotMoveStaysWhenDisksFail(t *testing.T) {
	for name, c := range map[string]struct {
		nodes int
		harm  func(w *World, holder *Node)
	}{
		"the only node": {1, func(*World, *Node) {}},
		"all of three": {3, func(w *World, holder *Node) {
			for _, n := range w.survivors(holder) {
				n.disk.fail()
			}
		}},
		"two of three": {3, func(w *World, holder *Node) { w.survivors(holder)[0].disk.fail() }},
		"while another node is off": {3, func(w *World, holder *Node) {
			w.survivors(holder)[0].powerOff()
			w.Run(time.Second)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 470, c.nodes, func(w *World, clients *Clients) {
				holder := w.Holder("public")
				c.harm(w, holder)
				holder.disk.fail()
				_ = clients.Weigh(holder, "s1") // who knows
				w.Run(10 * time.Second)
				if holder.report().Disk.OK {
					w.Fatalf("%s has not noticed its disk", holder.Name)
				}
				if h := w.Holder("public"); h != holder {
					w.Fatalf("%v hold the address, want %s", w.holders("public"), holder.Name)
				}
				for _, n := range w.Nodes {
					n.disk.mend()
					n.killAgent()
					n.revive()
				}
				w.Settled(30 * time.Second)
				clients.Check()
			})
		})
	}
}

// The holder has kept its address on a failed disk because no other node could take it. It gives it away as soon as one can.
func TestAnAddressLeavesAFailedDiskWhenItCan(t *testing.T) {
	inBubble(t, 471, 3, func(w *World, c *Clients) {
		holder := w.Holder("public")
		away := w.survivors(holder)[0]
		away.powerOff()
		w.Run(time.Second)
		holder.disk.fail()
		_ = c.Weigh(holder, "s1") // who knows
		w.Run(5 * time.Second)
		away.revive()
		takenOver(w, "public", holder, 20*time.Second)
	})
}
