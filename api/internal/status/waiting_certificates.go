package status

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/proto/certkind"
)

// userName is a name of a certificate, in lower case, at one of the certificate's users.
type userName struct{ user, name string }

// servedUntil returns how long each frontend has a valid classical chain for each name.
func servedUntil(all []document.CertificateStatus, now time.Time) map[userName]time.Time {
	until := map[userName]time.Time{}
	for _, c := range all {
		for _, chain := range c.Chains {
			if !servesOrdinaryClients(chain, now) {
				continue
			}
			for _, user := range c.UsedBy {
				for _, name := range chain.Names {
					key := userName{user, strings.ToLower(name)}
					if !strings.HasPrefix(user, backendUser) && chain.NotAfter.After(until[key]) {
						until[key] = chain.NotAfter
					}
				}
			}
		}
	}
	return until
}

// servesOrdinaryClients reports whether a chain is valid, and is no post-quantum one.
func servesOrdinaryClients(chain document.ChainStatus, now time.Time) bool {
	return !now.Before(chain.NotBefore) && chain.NotAfter.After(now) && !certkind.IsPostQuantum(chain.Algorithm)
}

func isAddress(name string) bool {
	_, err := netip.ParseAddr(name)
	return err == nil
}

// namesAt returns the hosts of the user's sites that a chain covers, and the further names of the
// chain that the user's clients may ask for.
func namesAt(conf *config.Config, user string, chain document.ChainStatus) (hosts, further []string) {
	for _, name := range chain.Names {
		further = append(further, strings.ToLower(name))
	}
	at := slices.IndexFunc(conf.Frontends, func(f *config.Frontend) bool { return f.Name == user })
	if at < 0 {
		return nil, further
	}
	sites := conf.Frontends[at].Sites()
	open := servesAnyHost(conf.Frontends[at], sites)
	for _, site := range sites {
		for _, host := range site.Hosts {
			host = strings.Trim(host, "[]")
			open = open || strings.Contains(host, "*")
			if _, parent, _ := strings.Cut(host, "."); slices.Contains(further, host) || slices.Contains(further, "*."+parent) {
				hosts = append(hosts, host)
			}
		}
	}
	if hosts != nil && !open {
		return hosts, nil
	}
	return hosts, further
}

// judgeWaiting reports a chain that is not valid yet, unless others serve its names until then. A
// renewal may bring a further name. Unless a site has that name, its lack is only a warning.
func (s *summary) judgeWaiting(conf *config.Config, c *document.CertificateStatus, chain document.ChainStatus, served map[userName]time.Time) {
	var ends []time.Time // of what serves each of its names at each user
	var unserved string
	beside := slices.IndexFunc(c.Chains, func(o document.ChainStatus) bool { return servesOrdinaryClients(o, s.AsOf.At) })
	for _, user := range c.UsedBy {
		until := func(name string) time.Time {
			_, parent, _ := strings.Cut(name, ".")
			others := []time.Time{served[userName{user, name}], served[userName{user, "*." + parent}]}
			fits := func(n string) bool { return strings.EqualFold(n, name) || strings.EqualFold(n, "*."+parent) }
			// A backend presents its chain whatever the names are.
			if strings.HasPrefix(user, backendUser) || slices.ContainsFunc(chain.PreviousNames, fits) {
				others = append(others, chain.PreviousNotAfter)
			}
			return slices.MaxFunc(others, time.Time.Compare)
		}
		hosts, further := namesAt(conf, user, chain)
		isServed := func(name string) bool { return !until(name).IsZero() }
		renews := !chain.PreviousNotAfter.IsZero() || slices.ContainsFunc(slices.Concat(hosts, further), isServed)
		// The frontend goes on serving a valid chain of the same certificate, whatever its names are.
		if !renews && beside >= 0 && !strings.HasPrefix(user, backendUser) {
			renews, ends = true, append(ends, c.Chains[beside].NotAfter)
		}
		for _, host := range hosts {
			ends = append(ends, until(host))
		}
		for _, name := range further {
			if end := until(name); end.IsZero() && renews {
				unserved = name
			} else {
				ends = append(ends, end)
			}
		}
	}
	end := chain.PreviousNotAfter // A client certificate may have no name.
	if ends != nil {
		end = slices.MinFunc(ends, time.Time.Compare)
	}
	const moment = "2006-01-02 at 15:04 MST"
	const hint = "check this host's clock; if it is correct, import a certificate that is valid until then under another name"
	subject, begins := c.Name+" "+chain.Key, chain.NotBefore.UTC().Format(moment)
	switch {
	case end.IsZero():
		s.raise(fact.CertificateNotYetValid, subject, hint, "certificate %q (%s) is not valid before %s, and no other takes its place", c.Name, chain.Key, begins).
			briefly("certificate %q (%s) is not valid yet", c.Name, chain.Key)
	case end.Before(chain.NotBefore):
		s.alarm(fact.CertificateExpiring, subject, hint, "certificate %q (%s) is not valid before %s, and the one in its place expires on %s",
			c.Name, chain.Key, begins, end.UTC().Format(moment))
	case unserved != "":
		s.mildAlarm(fact.CertificateExpiring, subject, hint, "certificate %q (%s) is not valid before %s, and no other has its name %s",
			c.Name, chain.Key, begins, unserved)
	}
}
