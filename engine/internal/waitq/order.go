package waitq

import (
	"cmp"
	"container/heap"
	"slices"
)

func (t *Ticket[S]) before(other *Ticket[S]) bool {
	if t.request.Priority != other.request.Priority {
		return t.request.Priority < other.request.Priority
	}
	return t.arrival < other.arrival
}

type direction int

const (
	firstOnTop direction = iota
	lastOnTop
)

// tickets is a heap. A ticket is in at most one heap of each direction.
type tickets[S Server] struct {
	direction direction
	heap      []*Ticket[S]
}

// top returns nil if h is nil or empty.
func (h *tickets[S]) top() *Ticket[S] {
	if h == nil || len(h.heap) == 0 {
		return nil
	}
	return h.heap[0]
}

func (h *tickets[S]) add(t *Ticket[S])    { heap.Push(h, t) }
func (h *tickets[S]) remove(t *Ticket[S]) { heap.Remove(h, t.index[h.direction]) }

// The following methods implement heap.Interface.

func (h *tickets[S]) Len() int { return len(h.heap) }

func (h *tickets[S]) Less(i, j int) bool {
	if h.direction == lastOnTop {
		i, j = j, i
	}
	return h.heap[i].before(h.heap[j])
}

func (h *tickets[S]) Swap(i, j int) {
	h.heap[i], h.heap[j] = h.heap[j], h.heap[i]
	h.heap[i].index[h.direction] = i
	h.heap[j].index[h.direction] = j
}

func (h *tickets[S]) Push(ticket any) {
	t := ticket.(*Ticket[S])
	t.index[h.direction] = len(h.heap)
	h.heap = append(h.heap, t)
}

func (h *tickets[S]) Pop() any {
	last := len(h.heap) - 1
	t := h.heap[last]
	h.heap = slices.Delete(h.heap, last, last+1)
	return t
}

// priorities counts the waiting tickets of each priority, in ascending order.
type priorities []priorityCount

type priorityCount struct {
	priority int16
	tickets  int // > 0
}

func (p priorities) find(priority int16) (int, bool) {
	return slices.BinarySearchFunc(p, priority, func(c priorityCount, priority int16) int {
		return cmp.Compare(c.priority, priority)
	})
}

// add counts one more ticket, and returns how many others have its priority or a lower one.
func (p *priorities) add(priority int16) (ahead int) {
	i, found := p.find(priority)
	if !found {
		*p = slices.Insert(*p, i, priorityCount{priority: priority})
	}
	for _, c := range (*p)[:i+1] {
		ahead += c.tickets
	}
	(*p)[i].tickets++
	return ahead
}

func (p *priorities) remove(priority int16) {
	i, _ := p.find(priority)
	(*p)[i].tickets--
	if (*p)[i].tickets == 0 {
		*p = slices.Delete(*p, i, i+1)
	}
}
