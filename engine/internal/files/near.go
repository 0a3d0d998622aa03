package files

import "slices"

// Near keeps the directory that was looked into last, and the file that was sent last, for other requests of the same moment: to open them anew for each
// would cost a third of all that is asked of the kernel. Whoever has one closes it before he waits for anything, so that the next look finds what the names
// lead to by then. The zero value is ready.
type Near struct {
	root
	is bool
}

// Keep takes the file that an answer is done with, if it was found in the directory that n has.
func (n *Near) Keep(a *Answer) {
	if !n.is || !a.file.is || a.moment != n.moment || a.file.size >= keepClosing {
		return
	}
	n.last.close()
	n.last, a.file = a.file, file{}
	n.name = append(n.name[:0], a.found...)
}

// open returns the directory of that name, as far as it is in memory.
func (n *Near) open(name string, links []string) (*root, error) {
	if n.is && n.where == name && slices.Equal(n.links, links) {
		return &n.root, nil
	}
	n.Close()
	r := root{where: name, unopened: true, moment: n.moment + 1, name: n.name, path: n.path, links: links}
	if !placeOf(name).Load().direct {
		if err := r.openNow(); err != nil {
			return nil, err
		}
	}
	n.root, n.is = r, true
	return &n.root, nil
}

// Close gives the directory back.
func (n *Near) Close() {
	if n.is {
		n.last.close()
		n.root.close()
		*n = Near{root: root{moment: n.moment, name: n.name, path: n.path}}
	}
}
