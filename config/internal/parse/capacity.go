package parse

import (
	"encoding/base64"

	"github.com/hashicorp/hcl/v2"

	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

// validateCapacity reports what no single block exceeds, but guard, engine or store cannot run. In
// a text that a cluster has stored these are warnings, so that it opens whole.
func (p *Parser) validateCapacity() {
	c := p.Config
	addresses := 0
	for i, v := range c.VIPs {
		at := p.ranges[named{"vip", v.Name}]
		if v.VRRP != nil {
			p.atMost(at, len(v.Addresses), limits.VRRPAddresses, "addresses in a vip with vrrp", "divide them between several vips, and put those into one group")
		}
		if p.alone {
			continue
		}
		if i == limits.VIPs {
			p.atMost(at, len(c.VIPs), limits.VIPs, "vips", "one vip can have several addresses, which move together")
		}
		if addresses += len(v.Addresses); addresses > limits.Addresses && addresses-len(v.Addresses) <= limits.Addresses {
			p.atMost(at, addressCount(c), limits.Addresses, "addresses in its vips", secondCluster)
		}
	}
	for _, b := range c.Backends {
		p.validateHashSize(b)
	}
	if !p.alone {
		p.validateStore()
	}
}

func (p *Parser) validateHashSize(b *config.Backend) {
	if b.Balance != config.Hash && b.Balance != config.SourceHash {
		return
	}
	servers := 0
	for _, s := range b.Servers {
		servers += max(1, s.Size)
	}
	p.atMost(p.ranges[b], servers, limits.HashServers, "servers in a backend that balances by a hash", "divide them between several backends")
}

const secondCluster = "serve a part of it from a second cluster"

// validateStore reports what the replicated state has no room for.
func (p *Parser) validateStore() {
	c := p.Config
	imported, ordered, secrets := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, use := range c.WithMapCertificates(config.AsWritten).CertificateUses() {
		if config.ManagedNames(use.Certificate) == nil {
			imported[use.Certificate] = true
		} else {
			ordered[use.Certificate] = true
		}
		if second := c.PostQuantumName(use.Certificate); second != "" {
			ordered[second] = true
		}
	}
	for _, use := range c.Secrets {
		if !use.Env {
			secrets[use.Name] = true
		}
	}
	start := hcl.Range{Filename: p.File, Start: hcl.InitialPos, End: hcl.InitialPos}
	p.atMost(start, len(imported), limits.Certificates, "imported certificates", "one certificate can have several names")
	p.atMost(start, len(ordered), limits.OrderedCertificates, "certificates to order by ACME", "one certificate can have several names")
	p.atMost(start, len(secrets), limits.Secrets, "secrets", secondCluster)
	p.atMost(start, storedSize(c, imported, ordered, secrets), limits.StoredBytes, "bytes when stored, including the names of its servers",
		"use shorter names for backends and servers, or delete comments")
	p.warnOfGrowth(start, p.regexGrowth, limits.RegexpGrowth, regexSteps, smallerCounts)
	p.warnOfGrowth(start, p.textMaps.bytes, limits.MapBytes, mapTextBytes, fewerUses)
}

// atMost reports a number that exceeds its limit.
func (p *Parser) atMost(at hcl.Range, n, limit int, what, hint string) {
	if n <= limit {
		return
	}
	p.noteExcess(what, n)
	report := p.never
	if n <= p.tolerated[what] {
		report = p.Warnf
	}
	report(at, hint, "the configuration has %d %s; the limit is %d", n, what, limit)
}

func (p *Parser) noteExcess(what string, n int) {
	if p.excess == nil {
		p.excess = excess{}
	}
	p.excess[what] = max(p.excess[what], n)
}

// These numbers are checked while they grow, because the parser itself needs the memory.
const (
	regexSteps   = "steps that repetitions and Unicode classes add to its regular expressions"
	mapTextBytes = "bytes in the texts that its uses of maps become"
)

// outgrows reports whether a new text exceeds both a limit and the number of the stored text. The
// caller reports the error and stops.
func (p *Parser) outgrows(n, limit int, what string) bool {
	if !p.fresh || n <= max(limit, p.tolerated[what]) {
		return false
	}
	p.noteExcess(what, n)
	return true
}

// warnOfGrowth reports an excess that outgrows has let pass.
func (p *Parser) warnOfGrowth(at hcl.Range, n, limit int, what, hint string) {
	if !p.outgrows(n, limit, what) {
		p.atMost(at, n, limit, what, hint)
	}
}

// excess has the highest number of a text for each limit that it exceeds.
type excess map[string]int

func addressCount(c *config.Config) (n int) {
	for _, v := range c.VIPs {
		n += len(v.Addresses)
	}
	return n
}

// storedSize is an upper bound for the entry that takes c into the cluster's log: the text in
// base64, and as JSON the names that commands can refer to.
func storedSize(c *config.Config, names ...map[string]bool) int {
	const (
		envelope  = 6*limits.RevisionMessageBytes + 8<<10 // message, author, times and JSON's keys
		perName   = len(`"",`)
		perServer = len(`{"Backend":"","Server":""},`)
		perTable  = 100
	)
	n := envelope + base64.StdEncoding.EncodedLen(len(c.Text))
	n += (len(c.VIPs) + len(c.Lists) + len(c.Maps)) * (perName + limits.NameBytes)
	for _, set := range names {
		for name := range set {
			n += perName + len(name)
		}
	}
	for _, b := range c.Backends {
		for _, s := range b.Servers {
			n += perServer + len(b.Name) + len(s.Name)
		}
		if b.StickyTable != nil {
			n += perTable + len(b.Name)
		}
	}
	return n
}
