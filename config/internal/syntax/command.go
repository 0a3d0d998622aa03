package syntax

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/internal/config"
)

// Program reads how a program is run.
func (b *Body) Program(like config.Program, example string) config.Program {
	if e := b.Attr("command"); e == nil {
		b.Errorf(b.Header, fmt.Sprintf("write command = [%q]", example), "%s has no command", b.What)
	} else {
		like.Command = b.Command(e, "command", example)
	}
	return b.ProgramSettings(like)
}

// ProgramSettings reads the timeout, the user and the group of a block's programs.
func (b *Body) ProgramSettings(like config.Program) config.Program {
	b.ProgramTimeout(&like)
	account := func(word, hint string, name *string) {
		if e := b.Attr(word); e != nil {
			if v, ok := b.Str(e, `"`+word+`"`); ok {
				if *name = v; !config.IsGoodName(v) && !strings.HasPrefix(v, "_") {
					b.Errorf(e.Range(), hint, "%q cannot be the name of a %s", v, word)
				}
			}
		}
	}
	account("user", `write a user of /etc/passwd, as in "nobody"`, &like.User)
	account("group", `write a group of /etc/group, as in "adm"`, &like.Group)
	return like
}

func (b *Body) ProgramTimeout(p *config.Program) {
	if e := b.Attr("timeout"); e != nil {
		if v, ok := b.Duration(e, `"timeout"`, 100*time.Millisecond, 10*time.Minute); ok {
			p.Timeout = v
		}
	}
}

// Command reads a program with its arguments, of which two may well be the same.
func (b *Body) Command(e hclsyntax.Expression, word, example string) (words []string) {
	list, ok := Unwrap(e).(*hclsyntax.TupleConsExpr)
	if !ok {
		hint := fmt.Sprintf("write %s = [%q, \"argument\"]", word, example)
		if v, isString, ok := b.Literal(e); isString && ok && len(strings.Fields(v)) > 0 {
			var said []string
			for _, w := range strings.Fields(v) {
				said = append(said, fmt.Sprintf("%q", w))
			}
			hint = "skein starts it without a shell: write " + word + " = [" + strings.Join(said, ", ") + "]"
		}
		b.Errorf(e.Range(), hint, "%q must be a list of strings, not %s", word, Describe(e))
		return nil
	}
	if len(list.Exprs) == 0 {
		b.Errorf(e.Range(), fmt.Sprintf("write %s = [%q]", word, example), "%q is an empty list", word)
		return nil
	}
	if len(list.Exprs) > config.MaxArguments {
		b.Errorf(list.Exprs[config.MaxArguments].Range(), "write them into a script", "%q has more than %d words", word, config.MaxArguments)
		return nil
	}
	for i, x := range list.Exprs {
		v, ok := b.Str(x, fmt.Sprintf("%q", word))
		switch {
		case !ok:
		case strings.Contains(v, "\x00") || len(v) > config.MaxArgument:
			b.Errorf(x.Range(), "", "this cannot be an argument: it has a zero byte, or more than %d bytes", config.MaxArgument)
		case i == 0 && (!filepath.IsAbs(v) || strings.HasSuffix(v, "/")):
			b.Errorf(x.Range(), fmt.Sprintf("write its absolute path, as in %q: skein starts it without a shell", example), "%q is not the path of a program", v)
		default:
			words = append(words, v)
		}
	}
	return words
}
