package access

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

func (c *Commands) userCertCommand() *cobra.Command {
	lasts := session.Lifetime(30 * 24 * time.Hour)
	cmd := &cobra.Command{
		Use: "cert NAME FILE", Annotations: session.Recorded,
		Short: "Create a client certificate for a program, with the rights of a user",
		Long: `Create a TLS client certificate with which a program can use the admin port, with the rights of the user. The command writes the
certificate and its private key to a new PEM file. The key is created on this host and is sent nowhere.

    skein user cert ci ci.pem --for 90d
    skein status --address https://lb1:7943 --cert-file ci.pem --ca-file ca.crt

The certificate expires. "skein user tokens" lists it, and "skein user revoke" revokes it earlier.`,
		Args:              session.Args("NAME", "FILE"),
		ValidArgsFunction: c.Complete(1, c.userNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			file := a[1]
			if file == "-" {
				return term.Usagef("give the name of a new file", "this command does not write to standard output")
			}
			public, private, err := newKeyPair()
			if err != nil {
				return advice.Explain(fmt.Errorf("create a key: %w", err))
			}
			if err := session.CreateFile(file, private, 0o600); err != nil { // first, so that a wrong path leaves no certificate in the cluster
				return err
			}
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			made, err := c.Agent().NewUserCertificate(ctx, a[0], document.UserCertificateRequest{PublicKey: string(public), Seconds: int64(time.Duration(lasts) / time.Second)})
			if err != nil {
				os.Remove(file)
				return err
			}
			if err := os.WriteFile(file, append([]byte(made.Certificate), private...), 0o600); err != nil {
				return advice.Explain(err)
			}
			return c.Present(term.View{
				Doc: made,
				Draw: func(bool) {
					fmt.Fprintf(c.Out, "%s has certificate %s of %s, valid until %s, and its private key\n", file, made.ID, made.User, made.Ends.Format(time.DateTime))
				},
				Names: func() []string { return []string{made.ID} },
			})
		},
	}
	cmd.Flags().Var(&lasts, "for", "how long it is valid, at most 366d")
	return cmd
}

// newKeyPair returns both parts of a new key as PEM.
func newKeyPair() (public, private []byte, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	public, publicErr := x509.MarshalPKIXPublicKey(key.Public())
	private, privateErr := x509.MarshalPKCS8PrivateKey(key)
	if err := errors.Join(publicErr, privateErr); err != nil {
		return nil, nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), nil
}
