// Package provider has a hosting provider send the packets for a VIP to its holder.
//
// It does not decide who holds a VIP. A provider cannot refuse the late call of a former holder, so
// the holder reads the owner again and again, and takes the address if that is another host. The
// one rule: no call that moves an address begins without the lease.
//
// # Giving way
//
// Another node tries after four failures, after 31 s of calls that move nothing, or if a reading or
// a failed move takes too long. That is 8 s at Hetzner, and for a script 15 s or an eighth of its
// timeout, whichever is more.
package provider
