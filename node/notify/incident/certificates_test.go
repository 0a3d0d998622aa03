package incident

import (
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fact"
)

func TestAnExpiryNeitherResolvesItsWarningNorRepeatsItself(t *testing.T) {
	status := func(k *fact.Kind, what string) *document.Status {
		return &document.Status{Problems: []document.Problem{}, Findings: []document.Finding{{Code: k.Code, Subject: "shop ecdsa", Impact: k.Impact.String(), What: what}}}
	}
	expired := status(fact.CertificateExpired, "shop expired")
	expired.Problems = []document.Problem{{Sites: []string{"shop"}, Incidents: []string{"1a"}, Cause: "shop expired on Monday", Code: fact.CertificateExpired.Code, Object: "shop ecdsa"}}
	var tracker Tracker
	var sent []Message
	now := time.Now()
	for _, s := range []*document.Status{status(fact.CertificateEndsSoon, "shop expires"), expired} {
		for range 600 {
			now = now.Add(time.Second)
			sent = append(sent, tracker.Step(now, Problems(s), true)...)
		}
	}
	if len(sent) != 2 || strings.Contains(sent[1].Why, meanwhileWords) {
		t.Errorf("got %+v", sent)
	}
}
