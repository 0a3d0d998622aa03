package standalone

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/node/acme"
	"github.com/skeinlb/skein/node/dataplane"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// CertificateFiles are the PEM files of one certificate, with chains and keys in any order.
type CertificateFiles struct {
	Name  string
	Files []string
}

// loadCertificates reads the certificates: for the engine, and without their keys for the metrics.
// Those that only backends of conf use are client certificates.
func (s *Server) loadCertificates(conf *config.Config) (all []*engine.Certificate, shown []state.Certificate, err error) {
	for _, c := range s.opts.Certificates {
		var files []cert.File
		for _, path := range c.Files {
			b, err := s.read(path)
			if err != nil {
				return nil, nil, fmt.Errorf("certificate %q: %w", c.Name, err)
			}
			files = append(files, cert.File{Name: path, PEM: b})
		}
		read := cert.Read
		ofBackends := !conf.ShowsClients(c.Name) && slices.ContainsFunc(conf.CertificateUses(), func(u config.CertificateUse) bool { return u.Certificate == c.Name })
		if ofBackends {
			read = cert.ReadClient
		}
		pairs, warnings, err := read(files, time.Now())
		if end, is := expiry(err); is && !s.servesValid(c.Name) {
			// Read it as of its last valid moment, like a process that has run since then. An
			// issuer may have expired even earlier.
			why := err
			for ; is; end, is = expiry(err) {
				pairs, warnings, err = read(files, end)
			}
			if err == nil {
				s.log.Error("a certificate has expired, and peers reject it: renew it, then send SIGHUP", "name", c.Name, "why", why)
			}
		}
		if err != nil {
			return nil, nil, fmt.Errorf("certificate %q: %w", c.Name, err)
		}
		for _, w := range warnings {
			s.log.Warn("certificate warning", "name", c.Name, "warning", w)
		}
		ready, err := dataplane.NewCertificate(c.Name, pairs)
		if err != nil {
			return nil, nil, err
		}
		ready.Unnamed, ready.Previous = !ofBackends, s.served(c.Name)
		all = append(all, ready)
		c := state.Certificate{Name: c.Name}
		for _, p := range pairs {
			c.Pairs = append(c.Pairs, state.CertificatePair{Algorithm: p.Algorithm, Chain: p.Chain})
		}
		shown = append(shown, c)
	}
	return all, shown, nil
}

// expiry reports whether err refuses a certificate that has expired, and when that was.
func expiry(err error) (time.Time, bool) {
	var no *cert.Error
	if !errors.As(err, &no) {
		return time.Time{}, false
	}
	return no.Expired, !no.Expired.IsZero()
}

// served returns the chains that are in force under that name.
func (s *Server) served(name string) []tls.Certificate {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.fromFiles {
		if c.Name == name {
			now, _ := c.At(time.Now())
			return now.Chains
		}
	}
	return nil
}

// servesValid reports whether a certificate of that name is in force and has not expired.
func (s *Server) servesValid(name string) bool {
	chains := s.served(name)
	for _, chain := range chains {
		for _, der := range chain.Certificate {
			if c, err := x509.ParseCertificate(der); err != nil || time.Now().After(c.NotAfter) {
				return false
			}
		}
	}
	return len(chains) > 0
}

// orderCertificates orders and renews certificates, as the leader of a cluster does.
func (s *Server) orderCertificates(ctx context.Context) {
	acme.New(acme.Options{
		Node: s.host, Version: s.opts.Version, Log: s.log.With("part", "acme"), Transport: s.opts.Authorities,
		Views: s.store.machine.Views(), Propose: s.store.propose, Seal: s.store.seal,
		Fill: func(v *state.View) (*config.ACME, error) {
			c, err := fromEnvironment(v.Config)
			if err != nil {
				return nil, err
			}
			return c.ACME, nil
		},
		Alive: func(string) bool { return false }, // There is no other node.
		Answered: func(ctx context.Context, index uint64) error {
			_, err := s.plane.Challenges().Wait(ctx, func(newest uint64) bool { return newest >= index })
			return err
		},
	}).Run(ctx)
}

// rotateTicketKeys makes new session ticket keys, as the leader of a cluster does.
func (s *Server) rotateTicketKeys(ctx context.Context) {
	for {
		select {
		case <-time.After(dataplane.TicketLife):
			_ = s.apply(nil, s.addTicketKey) // The plane logs what it refuses.
		case <-ctx.Done():
			return
		}
	}
}

func (s *Server) addTicketKey() {
	keys := append([]engine.TicketKey{engine.TicketKey(cert.NewSealKey())}, s.ticketKeys...)
	s.ticketKeys = keys[:min(len(keys), dataplane.TicketKeep)]
}

// view returns the configuration in force with all certificates, for the metrics.
func (s *Server) view() *state.View {
	v := *s.inForce.Load()
	if s.store != nil {
		own := s.signer.Over(s.store.machine.Views().Get())
		v.ManagedCertificates, v.Scope.Managed = own.ManagedCertificates, own.Scope.Managed
	}
	return &v
}
