package tc

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/cilium/ebpf"
	"github.com/vishvananda/netlink"

	"github.com/skeinlb/skein/internal/network/netdump"
)

// Attachment is a program of any process of skein at one interface.
type Attachment struct {
	Object    string // It is the Name of its Options.
	Interface string
	Program   ebpf.ProgramID
	Orphan    bool // Its process has ended.

	index int
	owner string // It is the token of its process's socket.
}

// mark returns the alternative name that an interface has while the program is attached. The kernel
// shows a program's own name only to CAP_SYS_ADMIN. A name is unique on a host, so it has the
// index.
func (a Attachment) mark() string {
	return fmt.Sprintf("skein-%s-%d-%d-%s", a.Object, a.Program, a.index, a.owner)
}

func parseMark(l *netlink.LinkAttrs, name string) (a Attachment, ok bool) {
	parts := strings.Split(name, "-")
	if len(parts) != 5 {
		return Attachment{}, false
	}
	id, _ := strconv.ParseUint(parts[2], 10, 32) // Another text fails the comparison below.
	a = Attachment{Object: parts[1], Interface: l.Name, Program: ebpf.ProgramID(id), index: l.Index, owner: parts[4]}
	return a, a.mark() == name
}

func device(index int) netlink.Link {
	return &netlink.Device{LinkAttrs: netlink.LinkAttrs{Index: index}}
}

// Find asks the kernel for the programs in this network namespace.
func Find() ([]Attachment, error) { return find("") }

// find is Find for the process with the token own.
func find(own string) (found []Attachment, err error) {
	links, err := netdump.Links(nil)
	if err != nil {
		return nil, fmt.Errorf("list the interfaces: %w", err)
	}
	alive := map[string]bool{own: true}
	for _, l := range links {
		for _, name := range l.Attrs().AltNames {
			a, ok := parseMark(l.Attrs(), name)
			if !ok {
				continue
			}
			if _, known := alive[a.owner]; !known {
				alive[a.owner] = isRunning(a.owner)
			}
			a.Orphan = !alive[a.owner]
			found = append(found, a)
		}
	}
	return found, nil
}

// Detach takes the program off its interface.
func (a Attachment) Detach() error {
	err := detachTCX(a.index, []ebpf.ProgramID{a.Program}, 0)
	if o := (Options{Name: a.Object}); findFilter(filterOf(a.index, o)) == a.Program {
		err = errors.Join(err, detachFilter(a.index, o))
	}
	if err == nil {
		_ = netlink.LinkDelAltName(device(a.index), a.mark()) // Another process may have been first.
	}
	return err
}

// detachAll detaches the attachments of an object that have lost their process, or are stale.
func detachAll(found []Attachment, object string, stale func(Attachment) bool) error {
	var errs []error
	for _, a := range found {
		if a.Object == object && (a.Orphan || stale(a)) {
			errs = append(errs, a.Detach())
		}
	}
	return errors.Join(errs...)
}
