package cluster

import (
	"fmt"
	"net"

	"github.com/skeinlb/skein/cluster/internal/membership"
	"github.com/skeinlb/skein/state"
)

// exchangeParcel passes the loser's newer certificates and secrets to the winner. Both know which
// ones from the summaries. Each has its own frame, because all of them may exceed maxFrame.
func (h *handshake) exchangeParcel(wins bool) (err error) {
	if !wins {
		if err := sendEach(h.conn, membership.Certificates(h.view, membership.NewerCertificates(h.other, h.own))); err != nil {
			return err
		}
		return sendEach(h.conn, membership.Secrets(h.view, membership.ReplacedSecrets(h.other, h.own)))
	}
	h.parcel.Certificates, err = receiveEach[membership.Certificate](h.conn, len(membership.NewerCertificates(h.own, h.other)))
	if err == nil {
		h.parcel.Secrets, err = receiveEach[membership.Secret](h.conn, len(membership.ReplacedSecrets(h.own, h.other)))
	}
	return err
}

func sendEach[T any](conn net.Conn, messages []T) error {
	for _, m := range messages {
		if err := sendJSON(conn, m); err != nil {
			return err
		}
	}
	return nil
}

func receiveEach[T any](conn net.Conn, n int) ([]T, error) {
	messages := make([]T, n)
	for i := range messages {
		if err := receiveJSON(conn, &messages[i]); err != nil {
			return nil, err
		}
	}
	return messages, nil
}

// adoptionCommands completes the commands of an adoption. Each has existed for longer than
// takeovers have, so the cluster's level allows it.
func (c *Cluster) adoptionCommands(a membership.Adoption, v *state.View) ([]state.Command, error) {
	by := state.Annotation{By: membership.NodeAuthor(c.name), At: c.opt.Now(), Why: "adopted from " + a.Loser.Name}
	commands := a.Commands(v)
	for i, cmd := range commands {
		if put, is := cmd.(state.PutUser); is {
			key, err := c.SealKey().Seal(state.SessionKeyPurpose(put.Name), randomKey()) // It ends all sessions.
			if err != nil {
				return nil, fmt.Errorf("create a session key for user %s: %w", put.Name, err)
			}
			put.Key, put.By = key, by.By
			cmd = put
		}
		commands[i] = v.Annotate(cmd, by)
	}
	return commands, nil
}
