package acme

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/libdns/cloudflare"
	"github.com/libdns/hetzner"
	"github.com/libdns/libdns"
	"github.com/libdns/rfc2136"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// Records change what a zone says, for dns-01.
type Records interface {
	// Publish returns when every server of the zone says these texts of TXT records, by name. What is there already is no error.
	Publish(ctx context.Context, conf *config.DNS, texts map[string][]string) error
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
		name := "_acme-challenge." + strings.TrimPrefix(c.Name, "*.")
		texts[name] = append(texts[name], base64.RawURLEncoding.EncodeToString(sum[:]))
	}
	return texts
}

// Bounds of waiting for a zone's servers.
const (
	publishTime = 5 * time.Minute
	publishLook = 5 * time.Second
	textTTL     = time.Minute
)

// zones change records by the interfaces of those who serve them.
type zones struct{}

type provider interface {
	libdns.RecordGetter
	libdns.RecordAppender
	libdns.RecordDeleter
}

func providerOf(c *config.DNS) (provider, error) {
	switch c.Provider {
	case "cloudflare":
		return &cloudflare.Provider{APIToken: c.Token}, nil
	case "hetzner":
		return hetzner.New(c.Token), nil
	case "rfc2136":
		return &rfc2136.Provider{Server: c.Server, KeyName: c.KeyName, KeyAlg: c.KeyAlgorithm, Key: c.Key}, nil
	}
	return nil, fmt.Errorf("this version of skein does not support the DNS provider %q", c.Provider)
}

func (zones) Publish(ctx context.Context, c *config.DNS, texts map[string][]string) error {
	p, err := providerOf(c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, publishTime)
	defer cancel()
	for name, all := range texts {
		zone, servers, err := zoneOf(ctx, net.DefaultResolver, name, c.Zone)
		if err != nil {
			return err
		}
		var lacking []libdns.Record
		said := textsAt(ctx, name, servers)
		for _, text := range all {
			if !slices.Contains(said, text) {
				lacking = append(lacking, libdns.TXT{Name: libdns.RelativeName(name+".", zone), Text: text, TTL: textTTL})
			}
		}
		if len(lacking) == 0 {
			continue
		}
		if _, err := p.AppendRecords(ctx, zone, lacking); err != nil && !has(ctx, p, zone, lacking) {
			return fmt.Errorf("add the record %s to the zone %s: %w", name, zone, err)
		}
		for !contains(textsAt(ctx, name, servers), all) {
			select {
			case <-time.After(publishLook):
			case <-ctx.Done():
				return fmt.Errorf("the servers of %s do not show the record %s yet: %w", zone, name, context.Cause(ctx))
			}
		}
	}
	return nil
}

func (zones) Remove(ctx context.Context, c *config.DNS, texts map[string][]string) error {
	p, err := providerOf(c)
	if err != nil {
		return err
	}
	var errs []error
	for name, all := range texts {
		zone, _, err := zoneOf(ctx, net.DefaultResolver, name, c.Zone)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		var old []libdns.Record
		for _, text := range all {
			old = append(old, libdns.TXT{Name: libdns.RelativeName(name+".", zone), Text: text, TTL: textTTL})
		}
		if _, err := p.DeleteRecords(ctx, zone, old); err != nil {
			errs = append(errs, fmt.Errorf("remove the record %s from the zone %s: %w", name, zone, err))
		}
	}
	return errors.Join(errs...)
}

func contains(all, some []string) bool {
	return !slices.ContainsFunc(some, func(s string) bool { return !slices.Contains(all, s) })
}

// has says whether a zone has records that could not be added: a leader before may have seen to it.
func has(ctx context.Context, p provider, zone string, want []libdns.Record) bool {
	all, err := p.GetRecords(ctx, zone)
	if err != nil {
		return false
	}
	for _, w := range want {
		if !slices.ContainsFunc(all, func(r libdns.Record) bool {
			a, b := r.RR(), w.RR()
			return a.Type == b.Type && strings.EqualFold(a.Name, b.Name) && strings.Trim(a.Data, `"`) == b.Data
		}) {
			return false
		}
	}
	return true
}

// zoneOf finds the zone of a name, with the servers that answer for it. said is what the operator says.
func zoneOf(ctx context.Context, r *net.Resolver, name, said string) (zone string, servers []string, err error) {
	for at := name; strings.Contains(at, "."); _, at, _ = strings.Cut(at, ".") {
		if said != "" && !strings.EqualFold(at, strings.TrimSuffix(said, ".")) {
			continue
		}
		found, err := r.LookupNS(ctx, at+".")
		if err != nil || said == "" && aliasOfZone(ctx, r, at+".") {
			continue
		}
		for _, ns := range found {
			servers = append(servers, ns.Host)
		}
		return at + ".", servers, nil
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

// textsAt are the texts of a name that all of these servers say.
func textsAt(ctx context.Context, name string, servers []string) (common []string) {
	for i, server := range servers {
		r := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(strings.TrimSuffix(server, "."), "53"))
		}}
		said, err := r.LookupTXT(ctx, name+".")
		if err != nil {
			return nil
		}
		if i == 0 {
			common = said
		} else {
			common = slices.DeleteFunc(common, func(s string) bool { return !slices.Contains(said, s) })
		}
	}
	return common
}
