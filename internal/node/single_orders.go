package node

import (
	"context"
	"fmt"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/acme"
	"github.com/skeinlb/skein/state"
)

// canOrder refuses a configuration with certificates to be ordered when there is no place to keep them.
func (s *Single) canOrder(c *config.Config) error {
	if m := c.Managed(); s.own == nil && len(m) > 0 {
		return fmt.Errorf("%s: certificate %q is ordered automatically, and needs a directory for its key: add for example --data-dir /var/lib/skein-run", s.file, m[0])
	}
	return nil
}

// order has the certificates that c names be ordered.
func (s *Single) order(c *config.Config) {
	if s.own == nil {
		return
	}
	if err := s.own.configure(c); err != nil { // the configuration is in force: what is there is shown
		s.log.Error("certificates cannot be ordered", "why", err)
	}
}

// keepOrders orders and renews the certificates of s, as the leader of a cluster would.
func (s *Single) keepOrders(ctx context.Context, version string) {
	if s.own == nil {
		return
	}
	views := s.own.machine.Views()
	challenged := make(chan struct{})
	go func() {
		defer close(challenged)
		var told answers
		views.Each(ctx, func(v *state.View) { told.tell(v, s.engine, s.log, s.answers.Set) })
	}()
	shown := make(chan struct{})
	go func() {
		defer close(shown)
		views.Each(ctx, func(*state.View) {
			if err := s.showCertificates(); err != nil {
				s.log.Error("the engine refused the certificates", "why", err)
			}
		})
	}()
	acme.New(acme.Options{
		Node: s.host, Version: version, Log: s.log.With("part", "acme"), Views: views, Propose: s.own.propose, Seal: s.own.seal, Transport: s.authorities,
		Fill: func(v *state.View) (*config.ACME, error) {
			c, err := fromEnvironment(v.Config)
			if err != nil {
				return nil, err
			}
			return c.ACME, nil
		},
		Alive: func(string) bool { return false }, // there is no other node
		Answered: func(ctx context.Context, index uint64) error {
			_, err := s.answers.Wait(ctx, func(newest uint64) bool { return newest >= index })
			return err
		},
	}).Run(ctx)
	<-challenged
	<-shown
}

// showFiles gives the engine other certificates from files, and returns those that it had.
func (s *Single) showFiles(certs []*engine.Certificate) (before []*engine.Certificate, err error) {
	s.showing.Lock()
	before, s.fromFiles = s.fromFiles, certs
	s.showing.Unlock()
	return before, s.showCertificates()
}

// showCertificates gives the engine the certificates of files, and those that were ordered.
func (s *Single) showCertificates() error {
	s.showing.Lock()
	defer s.showing.Unlock()
	all := s.fromFiles
	if s.own != nil {
		ordered, errs := s.keys.open(s.own.machine.Views().Get())
		for _, err := range errs {
			s.log.Error("certificate not usable", "why", err.err)
		}
		all = append(all[:len(all):len(all)], ordered...)
	}
	s.checker.SetCertificates(chainsOf(all))
	return s.engine.SetCertificates(all)
}

// view is the configuration in force with all certificates, for the metrics.
func (s *Single) view() *state.View {
	v := *s.inForce.Load()
	if s.own != nil {
		own := s.own.machine.Views().Get()
		v.ManagedCertificates, v.Scope.Managed = own.ManagedCertificates, own.Scope.Managed
	}
	return &v
}
