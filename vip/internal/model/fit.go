package model

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
)

// Capacity is how much a guard can hold.
type Capacity struct {
	VIPs      int `json:"vips"`
	Addresses int `json:"addresses"`
}

// Capacity returns that of a guard that reads these formats. Guards that read none after format 2
// hold less than this version.
func (f Formats) Capacity() Capacity {
	if f.Newest <= 2 {
		return Capacity{VIPs: Format2VIPs, Addresses: 256}
	}
	return Capacity{VIPs: MaxVIPs, Addresses: MaxAddresses}
}

// Format2VIPs is the number of VIPs that a heartbeat of format 2 can carry.
const Format2VIPs = 64

// LeftOut is the reason in State.Unable for a VIP that Fit has left out.
const LeftOut = "the guard could not take it into its settings"

// Fit returns a setup that a guard of capacity c takes, so that it goes on failing over. That is s
// itself if nothing is wrong with it. Otherwise the error reports what is not in force, and the
// setup is as much of s as can be run, or nil if there is none. former is the setup in force, or
// nil; its VIPs are the last to be left out.
func (s *Setup) Fit(c Capacity, former *Setup) (*Setup, error) {
	fitted, over := s.within(c, former)
	err := fitted.Check()
	if err == nil {
		return fitted, over
	}
	if former == nil {
		return nil, errors.Join(over, err)
	}
	kept, _ := former.Following(s).within(c, nil)
	return kept, errors.Join(over, err)
}

// within leaves out the VIPs that exceed c.
func (s *Setup) within(c Capacity, former *Setup) (*Setup, error) {
	addresses := 0
	for _, v := range s.VIPs {
		addresses += len(v.Addresses)
	}
	if len(s.VIPs) <= c.VIPs && addresses <= c.Addresses {
		return s, nil
	}
	had, keep, room := map[string]bool{}, map[string]bool{}, c
	if former != nil {
		for _, v := range former.VIPs {
			had[v.Name] = true
		}
	}
	for _, old := range []bool{true, false} {
		for _, v := range s.VIPs {
			if had[v.Name] == old && room.VIPs > 0 && len(v.Addresses) <= room.Addresses {
				keep[v.Name] = true
				room.VIPs--
				room.Addresses -= len(v.Addresses)
			}
		}
	}
	first := s.VIPs[slices.IndexFunc(s.VIPs, func(v VIP) bool { return !keep[v.Name] })]
	return s.only(keep), fmt.Errorf("the configuration has %d vips with %d addresses, and this guard holds at most %d vips with %d addresses; %d vips are left out, the first is %q",
		len(s.VIPs), addresses, c.VIPs, c.Addresses, len(s.VIPs)-len(keep), first.Name)
}

// Following returns s with the placements of next, a setup that cannot be taken as a whole. A VIP
// is dropped if next lacks it, or gives one of its addresses to another VIP: leases go by name, so
// two nodes could hold that address.
func (s *Setup) Following(next *Setup) *Setup {
	keep, owner := map[string]bool{}, map[netip.Addr]string{}
	names := map[string]bool{}
	for _, v := range next.VIPs {
		names[v.Name] = true
		for _, p := range v.Addresses {
			if _, taken := owner[p.Addr()]; !taken {
				owner[p.Addr()] = v.Name
			}
		}
	}
	for _, v := range s.VIPs {
		keep[v.Name] = names[v.Name] && !slices.ContainsFunc(v.Addresses, func(p netip.Prefix) bool {
			name, ok := owner[p.Addr()]
			return ok && name != v.Name
		})
	}
	followed := *s
	followed.Placements, followed.Applied = next.Placements, next.Applied
	return followed.only(keep)
}

// only returns a copy of s with these VIPs and their placements.
func (s *Setup) only(keep map[string]bool) *Setup {
	c := *s
	c.VIPs = slices.DeleteFunc(slices.Clone(s.VIPs), func(v VIP) bool { return !keep[v.Name] })
	c.Placements = slices.DeleteFunc(slices.Clone(s.Placements), func(p Placement) bool { return !keep[p.VIP] })
	return &c
}
