package api

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/state"
)

// A user's token raises an alarm in the last quarter of its life, at most tokenNotice before its
// end, and for tokenAfterEnd after it. One that was made for less than a day is meant to end.
const (
	tokenNotice   = 30 * 24 * time.Hour
	tokenAfterEnd = 7 * 24 * time.Hour
	shortToken    = 24 * time.Hour
	caNotice      = 365 * 24 * time.Hour
)

// judgeCredentials warns of the end of the cluster's CA, and of users' tokens and certificates.
func (s *Status) judgeCredentials(v *state.View) {
	for _, u := range v.Users {
		for _, t := range u.Tokens {
			s.judgeUserToken(u.Name, t)
		}
	}
	block, _ := pem.Decode(v.CA.CertPEM)
	if block == nil {
		return
	}
	ca, err := x509.ParseCertificate(block.Bytes)
	if err != nil || ca.NotAfter.Sub(s.AsOf.At) > caNotice {
		return
	}
	s.alarm(fact.ClusterCAExpiring, "", "replace it: `skein cluster rotate`", "the cluster's CA %s", s.ending(ca.NotAfter))
}

func (s *Status) judgeUserToken(user string, t state.UserToken) {
	left, life := t.Ends.Sub(s.AsOf.At), t.Ends.Sub(t.At)
	if life < shortToken || left > min(life/4, tokenNotice) || left < -tokenAfterEnd {
		return
	}
	what, verb := "token", "token"
	if strings.HasPrefix(t.ID, userCertificatePrefix) {
		what, verb = "certificate", "cert"
	}
	hint := fmt.Sprintf("make a new one with `skein user %s %s`, then `skein user revoke %s %s`", verb, user, user, t.ID)
	s.alarm(fact.UserTokenExpiring, user+" "+t.ID, hint, "%s %s of user %s %s", what, t.ID, user, s.ending(t.Ends))
}

func (s *Status) ending(at time.Time) string {
	day := at.UTC().Format(time.DateOnly)
	if !at.After(s.AsOf.At) {
		return "ended on " + day
	}
	return fmt.Sprintf("ends in %s, on %s", days(at.Sub(s.AsOf.At)), day)
}
