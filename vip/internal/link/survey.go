package link

import (
	"net/netip"

	"github.com/vishvananda/netlink"
)

// survey holds the kernel's answers while the interfaces of all VIPs are looked up. Without it,
// each address would list all addresses.
type survey struct {
	links   map[struct{}]answer[[]netlink.Link]
	byName  map[string]answer[netlink.Link]
	byIndex map[int]answer[netlink.Link]
	subnets map[subnetsKey]answer[[]netip.Prefix]
}

type answer[T any] struct {
	value T
	err   error
}

// Survey runs f, in which Find, Again and FindSubnets put each question to the kernel only once.
// All calls of FindSubnets in f must pass the same addresses.
func (l *Layer) Survey(f func()) {
	l.survey = survey{
		links: map[struct{}]answer[[]netlink.Link]{}, byName: map[string]answer[netlink.Link]{},
		byIndex: map[int]answer[netlink.Link]{}, subnets: map[subnetsKey]answer[[]netip.Prefix]{},
	}
	f()
	l.survey = survey{}
}

// once returns the answer that is kept under key, or asks. A nil map keeps nothing.
func once[K comparable, T any](kept map[K]answer[T], key K, ask func(K) (T, error)) (T, error) {
	a, ok := kept[key]
	if !ok {
		if a.value, a.err = ask(key); kept != nil {
			kept[key] = a
		}
	}
	return a.value, a.err
}

// subnetsKey names the subnets of one interface and family, with or without those of VIPs.
type subnetsKey struct {
	index, family int
	withoutVIPs   bool
}
