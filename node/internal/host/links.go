package host

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sys/unix"
)

// linkPoll is how often watched links are looked at: two system calls for each.
const linkPoll = 250 * time.Millisecond

func (c *Checks) watchLinks(ctx context.Context, links []string) {
	tick := time.NewTicker(linkPoll)
	defer tick.Stop()
	for {
		for _, link := range links {
			c.note(linkName(link), look(link))
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// look says whether a link could carry something now.
func look(link string) Verdict {
	request, err := unix.NewIfreq(link)
	if err != nil {
		return Verdict{Why: err.Error()}
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return Verdict{Why: err.Error()}
	}
	defer unix.Close(fd)
	err = unix.IoctlIfreq(fd, unix.SIOCGIFFLAGS, request)
	flags := request.Uint16()
	switch {
	case errors.Is(err, unix.ENODEV):
		return Verdict{Why: "this host has no such interface"}
	case err != nil:
		return Verdict{Why: err.Error()}
	case flags&unix.IFF_UP == 0:
		return Verdict{Why: "it is down"}
	case flags&unix.IFF_RUNNING == 0:
		return Verdict{Why: "it has no carrier"}
	}
	return Verdict{OK: true}
}
