package cert

import (
	"crypto/sha256"
	"slices"
	"sync"
)

// infosKept is the size of one generation of infos: more chains than a cluster can store.
const infosKept = 1 << 14

// infoCache keeps what was read of chains. Every status and every scrape asks for all of them, and
// reading one parses it and may verify a signature. What is not asked for while a generation fills
// is dropped.
type infoCache struct {
	mu       sync.Mutex
	new, old map[[sha256.Size]byte]Info
}

var infos infoCache

// InfoOf reads a chain that Read made.
func InfoOf(chain []byte) (Info, error) {
	key := sha256.Sum256(chain)
	info, ok := infos.get(key)
	if !ok {
		var err error
		if info, err = readInfo(chain); err != nil {
			return Info{}, err
		}
		infos.put(key, info)
	}
	info.Names = slices.Clone(info.Names)
	return info, nil
}

func (c *infoCache) get(key [sha256.Size]byte) (Info, bool) {
	c.mu.Lock()
	info, ok := c.new[key]
	former, aged := c.old[key]
	c.mu.Unlock()
	if ok || !aged {
		return info, ok
	}
	c.put(key, former)
	return former, true
}

func (c *infoCache) put(key [sha256.Size]byte, info Info) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.new == nil || len(c.new) >= infosKept {
		c.old, c.new = c.new, map[[sha256.Size]byte]Info{}
	}
	c.new[key] = info
}
