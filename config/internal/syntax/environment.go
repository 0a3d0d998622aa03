package syntax

import (
	"fmt"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// LookupEnv looks up the variables for env(), as os.LookupEnv does.
type LookupEnv func(name string) (value string, set bool)

func EnvCall(e hclsyntax.Expression) (*hclsyntax.FunctionCallExpr, bool) {
	call, is := SecretCall(e)
	return call, is && call.Name == "env"
}

// Env returns the value of env("NAME") or env("NAME", "default"). As with ${NAME:-default} in a
// shell, the default also replaces an empty value, which Compose passes for an unset variable.
func (s *Source) Env(call *hclsyntax.FunctionCallExpr) (string, bool) {
	s.WantsEnvironment = true
	if len(call.Args) < 1 || len(call.Args) > 2 || call.ExpandFinal {
		s.Errorf(call.Range(), `for example: env("PORT", "8080")`, "env() needs a name, and may have a default")
		return "", false
	}
	name, ok := s.Str(call.Args[0], "env()")
	if !ok {
		return "", false
	}
	if s.Environment == nil {
		s.Errorf(call.Range(), "write the value itself", "env() works only with `skein run`, because the nodes of a cluster must not differ")
		return "", false
	}
	v, set := s.Environment(name)
	v = strings.TrimRight(v, "\r\n") // Files of variables from Windows, and `echo`, leave these.
	switch {
	case v == "" && len(call.Args) == 2:
		return s.Str(call.Args[1], "the default of env()")
	case !set:
		s.Errorf(call.Range(), fmt.Sprintf(`set it, or write a default: env(%q, "...")`, name), "the environment variable %s is not set", name)
	}
	return v, set
}

const SecretsHint = "use it for passwords and their hashes, tokens, keys, and values of headers"

// SecretCall returns the secret() or env() that e is.
func SecretCall(e hclsyntax.Expression) (*hclsyntax.FunctionCallExpr, bool) {
	if t, is := Unwrap(e).(*hclsyntax.TemplateWrapExpr); is {
		e = t.Wrapped
	}
	call, is := Unwrap(e).(*hclsyntax.FunctionCallExpr)
	return call, is && (call.Name == "secret" || call.Name == "env")
}
