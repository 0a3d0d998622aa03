package config

// rereader parses the text of a Config again, with something that the text leaves open. The model
// needs that, and must not import the parser. So the parser stores one in each Config. It is no
// function, because reflect.DeepEqual would then find no two Configs equal.
type rereader interface {
	// WithSecrets returns c with the values of its secrets, of which it has at least one.
	WithSecrets(c *Config, value func(SecretUse) (string, error)) (*Config, error)
	// WithMapBackends returns the findings of c if its maps, by name, also led to these backends.
	WithMapBackends(c *Config, more map[string][]string) Diagnostics
	// BrokenPassage returns the first error about passed TLS if a map also led to these backends.
	BrokenPassage(c *Config, name string, backends []string) error
	// WithServers is Config.WithServers, for at least one entry.
	WithServers(c *Config, entries []ServerEntry) (*Config, Diagnostics)
}

// SetRereader stores the parser's rereader in c.
func SetRereader(c *Config, r rereader) { c.rereader = r }
