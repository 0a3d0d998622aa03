package fleet

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// BootFromFiles forms the cluster as the README does: every node gets the list of members, the
// secret and the configuration, and is started. It returns when all could take an address over.
func (f *Fleet) BootFromFiles(ctx context.Context, configuration string) error {
	var members []string
	for _, n := range f.Nodes() {
		members = append(members, strconv.Quote(f.advertised(n.Host).String()))
	}
	secret := rand.Text() + rand.Text()
	for _, n := range f.Nodes() {
		if err := n.writeFiles(members, secret, configuration); err != nil {
			return fmt.Errorf("write the files of %s: %w", n.Name, err)
		}
		if err := n.Start(); err != nil {
			return err
		}
	}
	_, err := f.WaitWhole(ctx)
	return err
}

// ConfigurationPath is the node's copy of the configuration after BootFromFiles.
func (n *Node) ConfigurationPath() string { return filepath.Join(n.Dir, "edge.hcl") }

func (n *Node) writeFiles(members []string, secret, configuration string) error {
	text, err := os.ReadFile(n.file())
	if err != nil {
		return err
	}
	secretPath := filepath.Join(n.Dir, "secret")
	text = fmt.Appendf(text, "members = [%s]\nsecret_file = %q\nconfiguration = %q\n",
		strings.Join(members, ", "), secretPath, n.ConfigurationPath())
	return errors.Join(
		os.WriteFile(n.file(), text, 0o600),
		os.WriteFile(secretPath, []byte(secret), 0o600),
		os.WriteFile(n.ConfigurationPath(), []byte(configuration), 0o600),
	)
}
