package config

// ServerEntry is a server that a command has added to a backend, or removed from it.
type ServerEntry struct {
	Backend string `json:"backend"`
	Server  string `json:"server"`
	Address string `json:"address,omitempty"` // as in a server block; "": the server is removed
	Weight  int    `json:"weight,omitempty"`  // 0: the default of the backend's servers
}

// WithServers returns c with servers added and removed. Its Text stays as it is. An added server
// follows the others, and replaces a written one of the same name. The result is nil if the
// servers break a rule that written ones have to keep, and the findings then say which.
//
// c must come from the parser, or from Fill, and have no entries yet.
func (c *Config) WithServers(entries []ServerEntry) (*Config, Diagnostics) {
	if len(entries) == 0 {
		return c, nil
	}
	if c.rereader == nil {
		return nil, Diagnostics{{Severity: Error, Summary: "a configuration with entries must come from the parser"}}
	}
	return c.rereader.WithServers(c, entries)
}

// parserNotes has what the parser records about a configuration for Repeated and WithServers.
type parserNotes struct {
	// ServerDefaults has the settings of a defaults block for servers, by backend.
	ServerDefaults map[string]Server
	// Implied has the objects that exist only because some site needs them, by their names in Diff.
	Implied map[string]bool
}

// NotesOfConfig returns the notes of c. An exported field would become part of the public API.
func NotesOfConfig(c *Config) *parserNotes { return &c.notes }

// Repetition is a change of one configuration that another one makes too. It names no value,
// because it may be shown to those who must not read the configuration.
type Repetition struct {
	Kind    ChangeKind
	Object  string // as it is written, such as `site "example.com" route "/api/*"`
	Setting string // of a changed object
	Pos     Pos    // in the other configuration; it is zero if a removed block has left no trace
}
