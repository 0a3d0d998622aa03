package acme

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/state"
)

// Records change what a zone says, for dns-01.
type Records interface {
	// Publish returns when the servers of the zones have these texts of TXT records, by name. What
	// is there already is no error. If only some names have failed, the error is an unpublished.
	// required has the records for which no other proof can stand in.
	Publish(ctx context.Context, conf *config.DNS, texts map[string][]string, required ...string) error
	// Remove takes them away, as far as they are there.
	Remove(ctx context.Context, conf *config.DNS, texts map[string][]string) error
}

// textsOf are the records that answer challenges of dns-01: nil when there are none. A name and its wildcard have one record with two texts.
func textsOf(challenges []state.Challenge) (texts map[string][]string) {
	for _, c := range challenges {
		if c.Kind != byDNS {
			continue
		}
		if texts == nil {
			texts = map[string][]string{}
		}
		sum := sha256.Sum256([]byte(c.Answer))
		name := recordOf(c.Name)
		texts[name] = append(texts[name], base64.RawURLEncoding.EncodeToString(sum[:]))
	}
	return texts
}

// recordOf returns the name of the record that proves a host or its wildcard.
func recordOf(host string) string {
	return "_acme-challenge." + strings.ToLower(strings.TrimPrefix(host, "*."))
}

// wildcardRecords returns the records that prove the wildcards of a certificate.
func wildcardRecords(certificate string) (records []string) {
	for _, name := range config.ManagedNames(certificate) {
		if strings.HasPrefix(name, "*.") {
			records = append(records, recordOf(name))
		}
	}
	return records
}

const (
	silentTime  = time.Minute     // without an answer from a zone's servers, before the resolver is asked
	publishTime = 5 * time.Minute // for all records of an order
	publishLook = 5 * time.Second // the longest pause between two looks at a zone's servers
	changeTime  = 2 * time.Minute // for one change at a provider
	textTTL     = time.Minute
	maxAliases  = 8 // CNAMEs in a row
)

// unpublished is why records could not be published, by their names.
type unpublished map[string]error

func (u unpublished) Error() string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(u)) {
		all = append(all, u[name].Error())
	}
	return strings.Join(all, "; ")
}

// zones change records at their providers, and look at the zones' own servers for the result.
type zones struct {
	resolver *net.Resolver
	port     string // of name servers
	dial     func(ctx context.Context, network, address string) (net.Conn, error)
	scripts  ScriptRunner
}

func (z zones) Publish(ctx context.Context, c *config.DNS, texts map[string][]string, required ...string) error {
	p, err := providerOf(c, z.scripts)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, publishTime)
	defer cancel()
	// The names wait together. Changes take turns, because some providers read a set of records
	// and write it back. The turn is a channel: its holder may sleep, and virtual time stands still
	// while a goroutine waits for a mutex.
	changing := make(chan struct{}, 1)
	var mu sync.Mutex
	var all sync.WaitGroup
	failed := unpublished{}
	for name, want := range texts {
		all.Go(func() {
			if err := z.publish(ctx, c, p, changing, name, want, slices.Contains(required, name)); err != nil {
				mu.Lock()
				defer mu.Unlock()
				failed[name] = withoutSecrets(err, c)
			}
		})
	}
	if all.Wait(); len(failed) > 0 {
		return failed
	}
	return nil
}

func (z zones) publish(ctx context.Context, c *config.DNS, p provider, changing chan struct{}, name string, want []string, required bool) error {
	r, servers, err := z.locate(ctx, name, c.Zone)
	if err != nil {
		return err
	}
	there := z.textsAt(ctx, r.name, servers, time.Second)
	r.texts = slices.DeleteFunc(slices.Clone(want), func(text string) bool { return slices.Contains(there, text) })
	if len(r.texts) > 0 {
		changing <- struct{}{}
		limited, cancel := context.WithTimeout(ctx, changeTime)
		err = p.add(limited, r)
		cancel()
		<-changing
		if err != nil {
			return fmt.Errorf("add the record %s to the zone %s: %w", r.name, r.zone, err)
		}
	}
	r.texts = want
	return z.await(ctx, r, servers, required)
}

// await returns when the servers of the zone show a record.
//
// A firewall may let this host ask only its resolver. That is weaker evidence, because it shows one
// server or a private view, and a failed proof ends the order. So the resolver counts only for a
// required record; other names do better with their fallback.
func (z zones) await(ctx context.Context, r record, servers []string, required bool) error {
	answered := time.Now()
	for wait := time.Second; ; wait = min(2*wait, publishLook) {
		// A server gets a second query before it counts as silent, since the first may have been lost.
		shown := z.textsAt(ctx, r.name, servers, time.Second, 2*time.Second)
		if shown != nil {
			answered = time.Now()
		}
		silent := time.Since(answered) >= silentTime
		if silent && required {
			shown, _ = z.resolver.LookupTXT(ctx, r.name) // An error shows no text.
		}
		if contains(shown, r.texts) {
			return nil
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return notShown(r, silent, required, context.Cause(ctx))
		}
	}
}

// notShown explains why the wait for a record has ended.
func notShown(r record, silent, required bool, cause error) error {
	const split = "the resolver of this host has its own view of the zone (split DNS)"
	switch {
	case !silent:
		return fmt.Errorf("the servers of %s do not show the record %s yet (%w): the provider is slow, or %s", r.zone, r.name, cause, split)
	case required:
		return fmt.Errorf("no server of %s answers this host, and its resolver does not show the record %s yet (%w): "+
			"an earlier answer is still cached, or %s", r.zone, r.name, cause, split)
	}
	return fmt.Errorf("no server of %s answers this host when it asks for the record %s (%w): permit port 53 to these servers", r.zone, r.name, cause)
}

func (z zones) Remove(ctx context.Context, c *config.DNS, texts map[string][]string) error {
	p, err := providerOf(c, z.scripts)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, changeTime)
	defer cancel()
	var errs []error
	for name, all := range texts {
		r, _, err := z.locate(ctx, name, c.Zone)
		if r.texts = all; err != nil {
			errs = append(errs, err)
		} else if err := p.remove(ctx, r); err != nil {
			errs = append(errs, withoutSecrets(fmt.Errorf("remove the record %s from the zone %s: %w", r.name, r.zone, err), c))
		}
	}
	return errors.Join(errs...)
}

// withoutSecrets returns the text of a provider's error, which is logged and stored.
func withoutSecrets(err error, c *config.DNS) error {
	text := err.Error()
	for _, secret := range []string{c.Token, c.Key} {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, config.Withheld)
		}
	}
	return errors.New(text)
}

func contains(all, some []string) bool {
	return !slices.ContainsFunc(some, func(s string) bool { return !slices.Contains(all, s) })
}

// locate finds where an authority looks for the texts of a name, and the servers of that zone.
func (z zones) locate(ctx context.Context, name, zone string) (r record, servers []string, err error) {
	target := z.alias(ctx, name)
	// A CNAME that a wildcard gives to every name is no delegation. A record at the name overrides it.
	if target != name && z.alias(ctx, "_skein-probe"+name) == target {
		target = name
	}
	for at, hops := name, 0; target != at; hops++ {
		if hops == maxAliases {
			return r, nil, fmt.Errorf("%s leads through more than %d CNAME records", name, maxAliases)
		}
		at, target = target, z.alias(ctx, target)
	}
	r.name = target + "."
	r.zone, servers, err = zoneOf(ctx, z.resolver, target, zone)
	return r, servers, err
}

// alias returns the target of a name's CNAME record, or the name if it has none.
func (z zones) alias(ctx context.Context, name string) string {
	target, err := z.resolver.LookupCNAME(ctx, name+".")
	if err != nil || target == "" {
		return name
	}
	return strings.ToLower(strings.TrimSuffix(target, "."))
}

// zoneOf finds the zone of a name, with the servers that answer for it. said is what the operator says.
func zoneOf(ctx context.Context, r *net.Resolver, name, said string) (zone string, servers []string, err error) {
	for at := name; strings.Contains(at, "."); _, at, _ = strings.Cut(at, ".") {
		if said != "" && !strings.EqualFold(at, strings.TrimSuffix(said, ".")) {
			continue
		}
		found, err := r.LookupNS(ctx, at+".")
		if e := (*net.DNSError)(nil); errors.As(err, &e) && e.IsTimeout { // The parent would be the wrong zone.
			return "", nil, fmt.Errorf("find the zone of %s: %w", name, err)
		}
		if len(found) == 0 || said == "" && aliasOfZone(ctx, r, at+".") {
			continue
		}
		for _, ns := range found {
			servers = append(servers, ns.Host)
		}
		return at + ".", servers, nil
	}
	if said != "" {
		return "", nil, fmt.Errorf("%s is not in the zone %s, or that has no NS records: correct `zone` in the dns block", name, said)
	}
	return "", nil, fmt.Errorf("no zone contains the name %s: write `zone` in the dns block", name)
}

// aliasOfZone says that a name is a CNAME of a zone, as "www" often is. Resolvers then answer with that zone's servers.
func aliasOfZone(ctx context.Context, r *net.Resolver, name string) bool {
	target, err := r.LookupCNAME(ctx, name)
	if err != nil || strings.EqualFold(target, name) {
		return false
	}
	_, err = r.LookupNS(ctx, target) // /etc/hosts has aliases too
	return err == nil
}

// textsAt returns the texts of a name that all servers have that answer. An authority's resolver
// also passes over a server that is silent or refuses. Each timeout is one query to a server.
func (z zones) textsAt(ctx context.Context, name string, servers []string, timeouts ...time.Duration) (common []string) {
	answers := make([][]string, len(servers)) // nil: no answer
	var all sync.WaitGroup
	for i, server := range servers {
		all.Go(func() { answers[i] = z.ask(ctx, name, server, timeouts) })
	}
	all.Wait()
	for _, texts := range answers {
		if common == nil {
			common = texts
		} else if texts != nil {
			common = slices.DeleteFunc(common, func(s string) bool { return !slices.Contains(texts, s) })
		}
	}
	return common
}

// ask returns the texts that one server has for a name, or nil if it does not answer.
func (z zones) ask(ctx context.Context, name, server string, timeouts []time.Duration) []string {
	addresses, _ := z.resolver.LookupHost(ctx, server)
	if len(addresses) == 0 {
		return nil
	}
	for i := range max(len(timeouts), len(addresses)) {
		r := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return z.dial(ctx, network, net.JoinHostPort(addresses[i%len(addresses)], z.port))
		}}
		limited, cancel := context.WithTimeout(ctx, timeouts[min(i, len(timeouts)-1)])
		texts, err := r.LookupTXT(limited, name)
		cancel()
		if e := (*net.DNSError)(nil); err == nil || errors.As(err, &e) && e.IsNotFound {
			return append([]string{}, texts...)
		}
	}
	return nil
}
