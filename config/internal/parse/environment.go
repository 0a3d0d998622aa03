package parse

import (
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// Where a secret may stand, env() is one, and is never shown (secret.go). Everywhere else it is a
// plain text, which only a process without a cluster has.

// ParseStandalone reads a file for a process without a cluster. With env, any value may be env().
func ParseStandalone(file string, src []byte, env syntax.LookupEnv) (*config.Config, config.Diagnostics) {
	p := NewParser(file, syntax.FromFile(src))
	p.fresh, p.alone, p.Environment = true, true, env
	c, found := p.finish()
	if c != nil && p.WantsEnvironment {
		config.SetRereader(c, reparser{environment: env})
	}
	return c, found
}

// ParseEither reads a file for a cluster, unless it has env() in the place of a plain value.
func ParseEither(file string, src []byte, env syntax.LookupEnv) (*config.Config, config.Diagnostics) {
	p := NewParser(file, syntax.FromFile(src))
	p.fresh = true
	c, found := p.finish()
	if p.WantsEnvironment {
		return ParseStandalone(file, src, env)
	}
	return c, found
}
