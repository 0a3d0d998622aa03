package once

import (
	"encoding/binary"
	"hash/maphash"

	"github.com/skeinlb/skein/engine/internal/cache"
	"github.com/skeinlb/skein/engine/internal/coding"
)

// seed keeps clients from choosing paths that collide with those of popular bodies.
var seed = maphash.MakeSeed()

// Resource is a hash of a host and a path.
type Resource uint64

// ResourceOf leaves the query out, because most queries of assets only serve to bypass caches.
func ResourceOf(host, path []byte) Resource {
	return Resource(31*maphash.Bytes(seed, host) + maphash.Bytes(seed, path))
}

// key has a resource, the length of its body, and a coding. Only the length and the coding must be
// exact: two resources with one hash merely fail to be equal.
type key [8 + 4 + 1]byte

func keyOf(r Resource, length int64, c coding.Coding) (k key) {
	binary.LittleEndian.PutUint64(k[:], uint64(r))
	binary.LittleEndian.PutUint32(k[8:], uint32(length))
	k[12] = byte(c)
	return k
}

func (k *key) length() int64         { return int64(binary.LittleEndian.Uint32(k[8:])) }
func (k *key) coding() coding.Coding { return coding.Coding(k[12]) }
func (k *key) hash() uint64          { return maphash.Bytes(seed, k[:]) }
func (k *key) inCache() cache.Key    { return cache.Key{Hash: k.hash(), URL: k[:]} }
