package revisions

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// renewTime is how long `skein cert renew` waits for the certificate. Authorities take some seconds.
const renewTime = 2 * time.Minute

// renewLook is between two looks at how far the order is.
const renewLook = 500 * time.Millisecond

func (c *Commands) certRenewCommand() *cobra.Command {
	return &cobra.Command{
		Use: "renew NAME", Annotations: session.Recorded,
		Short: "Order a new certificate from the certificate authority now",
		Long: `Order a new certificate now, and wait for it. Certificates whose names begin with "acme:" are renewed automatically. Use this command after you have
corrected the cause of a failed order, or if a key may be compromised. If an order is under way, it continues. A new order is refused within an hour
of the last certificate, because CAs have rate limits.`,
		Args:              session.Args("NAME"),
		ValidArgsFunction: c.Complete(1, c.CertificateNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), renewTime)
			defer cancel()
			before, err := c.Agent().Certificate(ctx, a[0])
			if err != nil {
				return err
			}
			if _, err := c.Agent().RenewCertificate(ctx, a[0]); err != nil {
				return err
			}
			waiting := c.Progress("waiting for the certificate authority")
			now, err := c.renewed(ctx, before)
			waiting.Stop()
			if err != nil {
				return err
			}
			return c.Present(term.View{
				Doc: now,
				Draw: func(wide bool) {
					c.DrawTable(c.draw.CertificateTable([]document.CertificateStatus{now.CertificateStatus}, wide))
				},
				Names: func() []string { return []string{now.Name} },
			})
		},
	}
}

// renewed waits until there is another certificate than before, or a further failure.
func (c *Commands) renewed(ctx context.Context, before *document.CertificateDocument) (*document.CertificateDocument, error) {
	for {
		now, err := c.Agent().Certificate(ctx, before.Name)
		switch {
		case err != nil && ctx.Err() == nil:
			return nil, err
		case err != nil:
		case len(now.Chains) > 0 && (len(before.Chains) == 0 || now.Chains[0].Fingerprint != before.Chains[0].Fingerprint):
			return now, nil
		case now.Renewal != nil && before.Renewal != nil && now.Renewal.FailedAt.After(before.Renewal.FailedAt):
			return nil, advice.Errorf(fmt.Sprintf("fix the error and run the command again; otherwise the next attempt is at %s", now.Renewal.RetryAt.UTC().Format(time.DateTime+" UTC")),
				"certificate %q was not issued: %s", before.Name, term.Clean(now.Renewal.Error))
		}
		select {
		case <-time.After(renewLook):
		case <-ctx.Done():
			return nil, advice.Errorf("`skein cert show "+before.Name+"` shows its state", "the CA has not issued certificate %q yet; the order continues", before.Name)
		}
	}
}

// renewalFacts are the lines of one certificate about its renewal.
func renewalFacts(r *document.RenewalStatus) [][2]string {
	facts := [][2]string{{"from", r.Authority}}
	if r.Staging {
		facts = append(facts, [2]string{"trust", "from a staging CA: browsers do not trust it"})
	}
	facts = append(facts, [2]string{"renewal", strings.TrimSpace(draw.RenewalCell(r).Text + " " + r.Explanation)})
	if r.Failures > 0 {
		facts = append(facts, [2]string{"failed", fmt.Sprintf("%s, the last on %s; next on %s", term.Count(r.Failures, "attempt"),
			r.FailedAt.UTC().Format(time.DateTime), r.RetryAt.UTC().Format(time.DateTime+" UTC"))}, [2]string{"because", r.Error})
	}
	return facts
}
