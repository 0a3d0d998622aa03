package servers

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/propose"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

func (c *Commands) MapCommand() *cobra.Command {
	noun := &cobra.Command{
		Use:     "map",
		Short:   "Maps from a value of the request to a backend: list, show, set, remove, clear",
		GroupID: session.GroupObjects,
		Long: `Change maps at run time, with which routes choose the backend of a request. A change applies on every node at once, survives restarts, and takes
precedence over the configuration until you clear it. It does not affect open requests.

In a map of hosts, a key is www.example.com, or *.example.com for every name below example.com. In a map of paths, it is /a, or /a/* for everything below /a.`,
	}
	ls := draw.ListCommandOf(c.draw, "List the maps", (*client.Client).Maps, func(l *document.MapList) term.View {
		return term.View{
			Doc:   l,
			Draw:  func(bool) { c.draw.DrawList(mapTable(l.Maps), l.AsOf, "no map is configured") },
			Names: func() []string { return term.Names(l.Maps, mapName) },
		}
	})
	noun.AddCommand(ls, c.mapShowCommand(), propose.AddStrict(c.mapSetCommand()),
		c.mapChangeCommand("remove MAP KEY...", "Remove entries from a map, also those of the configuration",
			func(r *document.MapRequest, keys []string) { r.Remove = keys }, "MAP", "KEY..."),
		c.mapChangeCommand("clear MAP [KEY...]", "Undo runtime changes: the entries of the configuration apply again",
			func(r *document.MapRequest, keys []string) { r.Clear, r.ClearAll = keys, len(keys) == 0 }, "MAP", "[KEY...]"),
	)
	return noun
}

func mapName(m document.MapStatus) string { return m.Name }

func (c *Commands) mapNames(ctx context.Context) []string {
	l, err := c.Agent().Maps(ctx)
	if err != nil {
		return nil
	}
	return term.Names(l.Maps, mapName)
}

func mapTable(maps []document.MapStatus) *term.Table {
	t := term.NewTable("MAP", "KEY", "ENTRIES", "SET", "DEFAULT", "USED BY")
	for _, m := range maps {
		t.Row(m.Name, m.Key, strconv.Itoa(m.Entries), strconv.Itoa(m.Set), m.Default, strings.Join(m.UsedBy, ", "))
	}
	return t
}

func (c *Commands) mapShowCommand() *cobra.Command {
	return &cobra.Command{
		Use:               "show MAP [KEY...]",
		Short:             "Show the entries of a map, and who set them",
		Args:              session.Args("MAP", "[KEY...]"),
		ValidArgsFunction: c.Complete(1, c.mapNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			ctx, cancel := session.Bounded(cmd)
			defer cancel()
			m, err := c.Agent().Map(ctx, a[0])
			if err != nil {
				return err
			}
			if len(a) > 1 {
				all := m.Keys
				m.Keys = []document.MapKey{}
				for _, key := range a[1:] {
					found := false
					for _, k := range all {
						if strings.EqualFold(k.Key, key) {
							m.Keys, found = append(m.Keys, k), true
						}
					}
					if !found {
						return advice.Errorf("`skein map show "+a[0]+"` shows all; `skein route test URL` shows the backend of a request", "map %q has no entry %q", a[0], key)
					}
				}
			}
			return c.showMap(m, "map "+m.Name+" is empty")
		},
	}
}

func (c *Commands) showMap(m *document.MapDocument, empty string) error {
	return c.Present(term.View{
		IsState: true,
		Doc:     m,
		Draw:    func(bool) { c.draw.DrawList(c.keyTable(m.Keys), m.AsOf, empty) },
		Names:   func() []string { return term.Names(m.Keys, func(k document.MapKey) string { return k.Key }) },
	})
}

// keyTable has a row for each key.
func (c *Commands) keyTable(keys []document.MapKey) *term.Table {
	t := term.NewTable("KEY", "BACKEND", "WHY")
	for _, k := range keys {
		backend, why := term.Cell{Text: k.Backend}, "file"
		if k.Backend == "" {
			backend = term.Toned(term.Warn, "none")
		}
		if k.Set {
			why = "set"
			if k.By != "" {
				why += " by " + k.By
			}
			if !k.At.IsZero() {
				why += ", " + draw.Since(c.Ago(k.At))
			}
			if k.File != "" {
				why += ", overrides the file's " + k.File
			}
		}
		t.Row(term.Clean(k.Key), backend, term.Clean(why))
	}
	return t
}

func (c *Commands) mapSetCommand() *cobra.Command {
	return &cobra.Command{
		Use: "set MAP KEY BACKEND", Annotations: session.Recorded,
		Short: "Set the backend for a key",
		Args:  session.Args("MAP", "KEY", "BACKEND"),
		ValidArgsFunction: func(cmd *cobra.Command, given []string, typed string) ([]string, cobra.ShellCompDirective) {
			if len(given) == 2 {
				return c.Complete(3, c.BackendNames)(cmd, given, typed)
			}
			return c.Complete(1, c.mapNames)(cmd, given, typed)
		},
		RunE: func(cmd *cobra.Command, a []string) error {
			return c.setMap(cmd, a[0], document.MapRequest{Set: map[string]string{a[1]: a[2]}})
		},
	}
}

func (c *Commands) mapChangeCommand(use, short string, set func(*document.MapRequest, []string), words ...string) *cobra.Command {
	return propose.AddStrict(&cobra.Command{
		Use: use, Annotations: session.Recorded,
		Short:             short,
		Args:              session.Args(words...),
		ValidArgsFunction: c.Complete(1, c.mapNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			var req document.MapRequest
			set(&req, a[1:])
			return c.setMap(cmd, a[0], req)
		},
	})
}

// setMap changes a map and shows what was changed as it is then.
func (c *Commands) setMap(cmd *cobra.Command, name string, req document.MapRequest) error {
	m, err := propose.Change(c.proposer, cmd, session.ChangeTimeout, func(ctx context.Context) (*document.MapDocument, error) { return c.Agent().SetMap(ctx, name, req) })
	if err != nil {
		return err
	}
	c.PrintDiagnostics(m.Warnings)
	return c.showMap(m, "map "+m.Name+" is as in the configuration")
}
