package propose

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/config"
)

// ConfigOf is the configuration of a file, or else of the cluster with its added and removed servers.
func (c *Proposer) ConfigOf(cmd *cobra.Command, file string) (*config.Config, error) {
	name, text := file, []byte(nil)
	var entries []config.ServerEntry
	if file == "" {
		ctx, cancel := session.Bounded(cmd)
		defer cancel()
		doc, err := c.Agent().Config(ctx)
		if err != nil {
			return nil, err
		}
		name, text = fmt.Sprintf("revision %d", doc.Revision.Number), []byte(doc.Text)
		entries = doc.ServerEntries
	} else {
		var err error
		if name, text, err = c.ReadFile(file); err != nil {
			return nil, err
		}
	}
	parse := config.Environment(os.LookupEnv).ParseAny
	if file == "" {
		parse = config.Parse
	}
	conf, found := parse(name, text)
	if conf != nil && entries != nil {
		conf, found = conf.WithServers(entries)
	}
	if conf == nil {
		c.PrintFound(found)
		return nil, advice.Errorf("", "%s", draw.Mistakes(name, found))
	}
	return conf, nil
}
