package lease

import "github.com/skeinlb/skein/vip/internal/model"

// vipSet is a set of indexes into Machine.vips. The zero value is empty.
type vipSet [model.MaxVIPs / 64]uint64

func (s *vipSet) add(i int)      { s[i/64] |= 1 << (i % 64) }
func (s *vipSet) has(i int) bool { return s[i/64]&(1<<(i%64)) != 0 }
