package nginx

import "slices"

// index has the directives of an `http` or `server` block by their names. Each of thousands of locations asks these blocks for some forty names.
type index struct {
	of    []directive            // a copy of the block with other directives cannot use the index
	own   map[string][]directive // those in the block itself
	below map[string][]directive // those at any depth
}

// indexed is d with an index. Its directives must not change afterwards.
func indexed(d directive) directive {
	x := &index{of: d.inner, own: map[string][]directive{}, below: map[string][]directive{}}
	var walk func(all []directive)
	walk = func(all []directive) {
		for _, i := range all {
			x.below[i.name()] = append(x.below[i.name()], i)
			walk(i.inner)
		}
	}
	walk(d.inner)
	for _, i := range d.inner {
		x.own[i.name()] = append(x.own[i.name()], i)
	}
	d.index = x
	return d
}

func (d directive) hasIndex() bool {
	return d.index != nil && len(d.inner) > 0 && len(d.inner) == len(d.index.of) && &d.inner[0] == &d.index.of[0]
}

// all returns the directives of that name within d. Callers must not change them.
func (d directive) all(name string) (found []directive) {
	if d.hasIndex() {
		return slices.Clip(d.index.own[name])
	}
	for i := range d.inner {
		if d.inner[i].words[0] == name {
			found = append(found, d.inner[i])
		}
	}
	return found
}

// every finds directives at any depth. Callers must not change them.
func every(d directive, name string) (all []directive) {
	if d.hasIndex() {
		return slices.Clip(d.index.below[name])
	}
	for _, i := range d.inner {
		if i.name() == name {
			all = append(all, i)
		}
		all = append(all, every(i, name)...)
	}
	return all
}

// remembered answers a question that needs all locations of a server only once.
func remembered[A, B any](s *site, question string, find func() (A, B)) (A, B) {
	type answer struct {
		a A
		b B
	}
	got, known := s.answers[question].(answer)
	if !known {
		got.a, got.b = find()
		if s.answers == nil {
			s.answers = map[string]any{}
		}
		s.answers[question] = got
	}
	return got.a, got.b
}
