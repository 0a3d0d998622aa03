package link

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"
)

// filterRanges bounds the comparisons of a socket filter. The kernel takes 4,096 instructions, and
// no more memory for them than net.core.optmem_max, which is 20 KB before Linux 6.9.
const filterRanges = 64

// among returns a filter that takes a frame if the four bytes at that offset are the last four of
// one of addrs. Of many scattered addresses it also takes some that lie between them.
func among(at uint32, addrs []netip.Addr) []unix.SockFilter {
	prog := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: at}}
	for _, r := range rangesOf(addrs) {
		prog = append(prog,
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JGE | unix.BPF_K, Jf: 2, K: r[0]},
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JGT | unix.BPF_K, Jt: 1, K: r[1]},
			unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: 0xffff})
	}
	return append(prog, unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K})
}

// rangesOf covers the last four bytes of addrs with at most filterRanges ranges, which leave out
// the widest gaps.
func rangesOf(addrs []netip.Addr) (ranges [][2]uint32) {
	var ends []uint32
	for _, a := range addrs {
		b := a.As16()
		ends = append(ends, binary.BigEndian.Uint32(b[12:]))
	}
	slices.Sort(ends)
	var starts []int // of ranges, in ends
	for i := 1; i < len(ends); i++ {
		if ends[i]-ends[i-1] > 1 {
			starts = append(starts, i)
		}
	}
	slices.SortStableFunc(starts, func(i, j int) int { return cmp.Compare(ends[j]-ends[j-1], ends[i]-ends[i-1]) })
	starts = starts[:min(len(starts), filterRanges-1)]
	for i, end := range ends {
		if i == 0 || slices.Contains(starts, i) {
			ranges = append(ranges, [2]uint32{end, end})
		}
		ranges[len(ranges)-1][1] = end
	}
	return ranges
}
