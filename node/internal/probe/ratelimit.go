package probe

import (
	"os"
	"strings"
	"time"

	"github.com/google/nftables"
)

const (
	// gentlePause is the time for each probe where a firewall limits the rate of every source. The
	// strictest usual limit is that of `ufw limit`: five connections in 30 s, over all ports.
	gentlePause = 8 * time.Second

	// limitForgets is how long such a limit remembers a source that has exceeded it.
	limitForgets = time.Minute
)

// limitsSources reports whether this host's firewall counts packets by their source. It would take
// frequent probes for an attack, and then the port would seem closed.
func limitsSources() bool {
	for _, match := range []string{"xt_recent", "ipt_hashlimit", "ip6t_hashlimit"} {
		if lists, _ := os.ReadDir("/proc/thread-self/net/" + match); len(lists) > 0 {
			return true
		}
	}
	// A host without nftables has no tables. A meter is a dynamic set too.
	var nft nftables.Conn
	tables, _ := nft.ListTables()
	for _, t := range tables {
		if strings.HasPrefix(t.Name, "skein") {
			continue
		}
		sets, _ := nft.GetSets(t)
		for _, s := range sets {
			if s.Dynamic {
				return true
			}
		}
	}
	return false
}

// setGentle chooses the pace. It reports whether a new limit explains the failures so far, which
// are then forgotten.
func (l *ledger) setGentle(gentle bool) (tripped bool) {
	tripped = gentle && !l.gentle && l.failing()
	l.gentle = gentle
	if tripped {
		l.forget()
	}
	return tripped
}

// failing reports whether a port that was open has failed its last probe.
func (l *ledger) failing() bool {
	for _, e := range l.entries {
		if e.failures > 0 {
			return true
		}
	}
	return false
}
