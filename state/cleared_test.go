package state

import (
	"net/netip"
	"testing"
)

func TestTheHistoryShowsWhatMayHaveBeenCleared(t *testing.T) {
	networks := func(last ...byte) (all []netip.Prefix) {
		for _, b := range last {
			all = append(all, netip.PrefixFrom(netip.AddrFrom4([4]byte{192, 0, 2, b}), 32))
		}
		return all
	}
	network := SettingID{Kind: ListSetting, Object: "office", Key: "192.0.2.1/32"}
	key := SettingID{Kind: MapSetting, Object: "office", Key: "a"}
	for _, c := range []struct {
		what string
		id   SettingID
		want bool
	}{
		{listWords(SetList{List: "office", Clear: networks(2, 1)}, true), network, true},
		{listWords(SetList{List: "office", Clear: networks(2, 3, 4, 5)}, true), network, true},
		{listWords(SetList{List: "office", ClearAll: true}, true), network, true},
		{listWords(SetList{List: "office", Clear: networks(2)}, true), network, false},
		{listWords(SetList{List: "office", Add: networks(1)}, true), network, false},
		{listWords(SetList{List: "office2", ClearAll: true}, true), network, false},
		{mapWords(SetMap{Map: "office", ClearAll: true}), network, false},
		{mapWords(SetMap{Map: "office", Clear: []string{"a"}}), key, true},
		{mapWords(SetMap{Map: "office", Clear: []string{"b"}}), key, false},
	} {
		if got := (Past{What: c.what}).MayHaveCleared(c.id); got != c.want {
			t.Errorf("%q has cleared %v: got %v", c.what, c.id, got)
		}
	}
}
