package life

import (
	"cmp"
	"maps"
	"slices"
)

// Text is a configuration with two independent settings. The zero Text is none.
type Text [2]int

// host is what the manual promises about one host. It shares no code with skein.
type host struct {
	file, loaded, pending, runs Text

	up   bool
	lost bool // A reunion has dropped the text that it has loaded.

	values map[Object]int
	apart  unshared
}

// unshared is what a host has done that the other has not received. Times are serial numbers.
type unshared struct {
	texts                   []Text
	configuredAt, commandAt int
	replaceable             bool           // One of its commands is lost if the other host wins.
	secret                  bool           // It has set the secret.
	added                   map[Object]int // It has the sum of the new entries.
}

func (h *host) edited() bool { return h.file != h.runs && (h.file != h.loaded || h.lost) }

// outdated reports whether the file would restore one of this host's older values.
func (h *host) outdated() bool {
	restores := func(i int) bool { return h.loaded[i] != h.runs[i] && h.file[i] == h.loaded[i] }
	return restores(0) || restores(1)
}

// receive is a new revision.
func (h *host) receive(t Text) { h.runs, h.pending = t, Text{} }

// apply is a reload or restart that finds an edit.
func (h *host) apply(now int) {
	h.receive(h.file)
	h.apart.texts, h.apart.configuredAt = append(h.apart.texts, h.file), now
}

// set is an accepted command, or a certificate that has been issued.
func (h *host) set(o Object, value, now int) {
	isEntry := slices.Contains(entries, o)
	if isEntry {
		if h.apart.added == nil {
			h.apart.added = map[Object]int{}
		}
		h.apart.added[o] += value
		value += h.values[o]
	}
	h.values[o] = value
	if o != Ordered {
		h.apart.commandAt = now
	}
	h.apart.secret = h.apart.secret || o == Secret
	h.apart.replaceable = h.apart.replaceable || o != Secret && o != ManyBans && !isEntry && !slices.Contains(merged, o)
}

// ownTextAt returns when h has last changed the text, or 0 if other has had the same deployments.
func (h *host) ownTextAt(other *host) int {
	own, theirs := h.apart.texts, other.apart.texts
	if h.runs == other.runs || len(own) <= len(theirs) && slices.Equal(own, theirs[:len(own)]) {
		return 0
	}
	return h.apart.configuredAt
}

// beats reports whether the history of h continues when it meets other.
func (h *host) beats(other *host) bool {
	return cmp.Or(
		cmp.Compare(h.ownTextAt(other), other.ownTextAt(h)),
		cmp.Compare(h.apart.commandAt, other.apart.commandAt),
		cmp.Compare(len(h.apart.texts), len(other.apart.texts)),
	) > 0
}

// adoptsSecret reports whether h, as the winner, takes the secret that the loser has set. It takes
// only a replacement of one that it has, so a new secret is lost like any other change.
func (h *host) adoptsSecret() bool { return h.values[Secret] != 0 && !h.apart.secret }

// boot is also a start after a crash. A rebuilt host has loaded nothing before.
func (h *host) boot(rebuilt, inHistory bool) {
	if rebuilt && !inHistory || !rebuilt && h.edited() {
		h.pending = h.file
	}
	if rebuilt {
		h.loaded, h.lost = h.file, false
	}
}

// look is what a running host notices without being asked.
func (h *host) look() {
	if h.pending != h.file {
		h.pending = Text{}
	}
	if h.file == h.runs {
		h.loaded, h.lost, h.pending = h.file, false, Text{}
	}
}

// meet makes two connected hosts share one state, of which a has the winning one.
func meet(a, b *host) {
	if len(a.apart.texts) > 0 {
		b.lost = b.lost || len(b.apart.texts) > 0
		b.receive(a.runs)
	}
	if t := a.pending; t != (Text{}) && t == b.pending {
		a.receive(t)
		b.receive(t)
	}
	for _, o := range append([]Object{ManyBans}, merged...) {
		a.values[o] = max(a.values[o], b.values[o])
	}
	for o, sum := range b.apart.added {
		a.values[o] += sum
	}
	if b.apart.secret && a.adoptsSecret() {
		a.values[Secret] = b.values[Secret]
	}
	b.values = maps.Clone(a.values)
	a.apart, b.apart = unshared{}, unshared{}
}
