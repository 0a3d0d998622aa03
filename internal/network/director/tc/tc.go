// Package tc loads eBPF programs and attaches them to the ingress of interfaces.
//
// It uses tcx, or a clsact filter on kernels before 6.6. Neither attachment is a BPF link, so a
// program stays when its process is killed, and needs no BPF file system. An alternative name of
// the interface marks each attachment, so any later process finds it by asking the kernel. The one
// rule: an interface is never without a program while one replaces another.
package tc

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/cilium/ebpf"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/network/director/loader"
)

// searchEvery is how often a process looks for the programs of processes that have ended.
const searchEvery = 5 * time.Second

// Options identify an object on a host.
type Options struct {
	Dir    string // The record by which a successor finds this process is kept here.
	Name   string
	First  bool // Its programs run before those of the other object.
	Clsact bool // It does not try tcx.
}

// Object is a loaded ELF object. One goroutine uses it at a time.
type Object struct {
	*ebpf.Collection
	// Inherited reports that the shared maps came from a running process, with their content. A map
	// that its version lacks does not count, because it has no entries to lose.
	Inherited bool

	opts     Options
	ids      map[string]ebpf.ProgramID
	record   record
	layouts  map[string]string
	token    string // It is in the name of the socket and in the marks.
	searched time.Time
	marked   map[int]string // It has the programs of the last search.
	listener *net.UnixListener
	served   chan struct{} // It is closed when listener has ended.
}

// Load loads an object. If the process that loaded it last still runs, as in an upgrade, the two
// share each map whose version of the layout is unchanged. After a crash the maps are new, and the
// old programs go on with the old maps until Attach replaces them.
func Load(o Options, elf []byte) (*Object, error) {
	spec, err := ebpf.LoadCollectionSpecFromReader(bytes.NewReader(elf))
	if err != nil {
		return nil, fmt.Errorf("read the eBPF object %s: %w", o.Name, err)
	}
	object := &Object{opts: o, record: readRecord(o), ids: map[string]ebpf.ProgramID{}}
	if object.layouts, err = Layouts(elf); err != nil {
		return nil, err
	}
	shared := map[string]*ebpf.Map{}
	changed := false
	for layout, m := range receiveMaps(object.record.Socket) {
		if name, ok := object.layouts[layout]; ok && spec.Maps[name].Compatible(m) == nil {
			shared[name] = m
		} else {
			name, _, _ = strings.Cut(layout, "@")
			changed = changed || spec.Maps[name] != nil
			m.Close()
		}
	}
	object.Inherited = len(shared) > 0 && !changed
	object.Collection, err = loader.Load(o.Name, elf, shared)
	for _, m := range shared {
		m.Close()
	}
	if errors.Is(err, privsep.ErrUnavailable) {
		return nil, fmt.Errorf("load the eBPF program %s: %w", o.Name, err)
	}
	if errors.Is(err, unix.EPERM) {
		return nil, errors.New("this process may not load eBPF programs: it needs CAP_BPF, CAP_PERFMON and CAP_NET_ADMIN")
	}
	if err != nil {
		return nil, fmt.Errorf("the kernel refuses the eBPF program %s: %w", o.Name, err)
	}
	for name, p := range object.Programs {
		info, err := p.Info()
		if err != nil {
			object.Close()
			return nil, fmt.Errorf("identify the eBPF program %s: %w", name, err)
		}
		object.ids[name], _ = info.ID()
	}
	if err := object.shareMaps(); err != nil {
		object.Close()
		return nil, err
	}
	return object, nil
}

// Attach makes the named programs the only ones of this object on the host, by interface index.
// It also restores an attachment that another program has removed, so it is called regularly.
func (o *Object) Attach(want map[int]string) error {
	wanted := slices.Sorted(maps.Keys(want))
	next := record{Socket: o.listener.Addr().String(), Interfaces: wanted, Programs: slices.Sorted(maps.Values(o.ids))}
	// The record lists the old and the new attachments while both may exist.
	if err := o.store(o.record.union(next)); err != nil {
		return err
	}
	var errs []error
	search := !maps.Equal(want, o.marked) || time.Since(o.searched) >= searchEvery
	for _, index := range o.record.Interfaces {
		var keep ebpf.ProgramID
		var keepFilter bool
		if name, ok := want[index]; ok {
			tcx, err := o.attach(index, name, search)
			if err != nil {
				errs = append(errs, fmt.Errorf("attach the eBPF program %s to interface %d: %w", name, index, err))
				continue
			}
			keep, keepFilter = o.ids[name], !tcx
		}
		errs = append(errs, detachTCX(index, o.record.Programs, keep))
		if !keepFilter {
			errs = append(errs, detachFilter(index, o.opts))
		}
	}
	if search {
		errs = append(errs, o.detachOthers(want, errors.Join(errs...) == nil))
	}
	if err := errors.Join(errs...); err != nil {
		o.searched = time.Time{}
		return err
	}
	return o.store(next)
}

// detachOthers removes the programs of ended processes. If the record's are replaced, it also
// removes their marks.
func (o *Object) detachOthers(want map[int]string, replaced bool) error {
	found, err := find(o.token)
	o.searched, o.marked = time.Now(), maps.Clone(want)
	return errors.Join(err, detachAll(found, o.opts.Name, func(a Attachment) bool {
		return replaced && a.Program != o.ids[want[a.index]] && slices.Contains(o.record.Programs, a.Program)
	}))
}

func (o *Object) attach(index int, name string, mark bool) (tcx bool, err error) {
	if mark {
		a := Attachment{Object: o.opts.Name, Program: o.ids[name], index: index, owner: o.token}
		if err := netlink.LinkAddAltName(device(index), a.mark()); err != nil && !errors.Is(err, unix.EEXIST) {
			return false, fmt.Errorf("give the interface an alternative name: %w", err)
		}
	}
	if !o.opts.Clsact {
		if err := attachTCX(index, o.Programs[name], o.ids[name], o.opts.First); !errors.Is(err, ebpf.ErrNotSupported) {
			return true, err
		}
	}
	return false, attachFilter(index, o.Programs[name], o.ids[name], o.opts)
}

// Close releases the object. Attached programs go on running with their maps.
func (o *Object) Close() {
	if o.listener != nil {
		o.listener.Close()
		<-o.served
	}
	o.Collection.Close()
}

// Attached reports whether a process with these options, or one that has ended, has attached
// programs of this object.
func Attached(o Options) bool {
	if len(readRecord(o).Programs) > 0 {
		return true
	}
	found, _ := Find() // Remove reports the error.
	return slices.ContainsFunc(found, func(a Attachment) bool { return a.Object == o.Name && a.Orphan })
}

// Remove detaches the programs that Attached finds.
func Remove(o Options) error {
	r := readRecord(o)
	found, err := Find()
	errs := []error{err, detachAll(found, o.Name, func(a Attachment) bool { return slices.Contains(r.Programs, a.Program) })}
	for _, index := range r.Interfaces {
		errs = append(errs, detachTCX(index, r.Programs, 0), detachFilter(index, o))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return removeRecord(o)
}
