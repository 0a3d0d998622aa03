package syntax

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/hashicorp/hcl/v2"

	"github.com/skeinlb/skein/internal/config"
)

var asked = regexp.MustCompile(`^\s*when\s*=\s*(.+?)\s*$`)

// said is a line in which another program's file would say something: a word, perhaps a colon, and its value.
var said = regexp.MustCompile(`^\s*([A-Za-z][A-Za-z0-9_-]*)\s*([:\s])\s*([^\s{=:;][^{=;]*?)\s*;?\s*$`)

func (s *Source) punctuated(d *hcl.Diagnostic, rng hcl.Range, summary, hint *string) bool {
	wrong, right := s.punctuation(d, rng)
	if right == "" {
		return false
	}
	*summary, *hint = wrong, right
	return true
}

// punctuation explains a finding of the HCL parser about signs that other programs' files have, or that are not there. "": it is about something else.
func (s *Source) punctuation(d *hcl.Diagnostic, rng hcl.Range) (summary, hint string) {
	line := s.lineAt(s.Pos(rng))
	at := ""
	if rng.CanSliceBytes(s.Src) && rng.Start.Byte < len(s.Src) {
		at = string(s.Src[rng.Start.Byte : rng.Start.Byte+1])
	}
	if m := asked.FindStringSubmatch(line); m != nil && Translated(m[1]) != "" {
		return fmt.Sprintf("%q is a condition of HAProxy", strings.Trim(m[1], "{} ")), "write when = " + Translated(m[1])
	}
	switch {
	case d.Summary == "Argument definition required", d.Summary == "Invalid single-argument block definition":
		return "a block in one line has one attribute, and no block in it", "write its content on separate lines"
	case at == ";" && strings.HasPrefix(strings.TrimSpace(line), ";"):
		return "this line is not a comment", "a comment begins with #"
	case d.Summary == "Invalid block definition", d.Summary == "Argument or block definition required":
		if m := said.FindStringSubmatch(line); m != nil {
			value := m[3]
			if !plainNumber.MatchString(value) && value != "true" && value != "false" && !strings.HasPrefix(value, `"`) && !strings.HasPrefix(value, "[") {
				value = config.Quote(value)
			}
			return fmt.Sprintf("there is no equals sign after %q", m[1]), "write " + m[1] + " = " + value
		}
		if at == "}" {
			return "this brace does not close a block", "delete it, or look for an earlier brace that closes a block too soon"
		}
	case at == ";":
		return "lines do not end with a semicolon", "delete it"
	case strings.HasPrefix(d.Summary, "Missing newline after") && at == "=":
		return "an attribute has one value", "delete this one"
	case strings.HasPrefix(d.Summary, "Missing newline after"):
		return "there is text after the value that does not belong to it", "begin a new line for the next word"
	case d.Summary == "Unclosed configuration block":
		return "this block is not closed", "write } on a separate line after its content"
	}
	return "", ""
}

// conditions are those of HAProxy, with what is written here for one value.
var conditions = map[string]string{
	"path": "path == %s", "path_beg": "starts_with(path, %s)", "path_end": "matches(path, %s)", "path_reg": "matches(path, %s)", "path_sub": "matches(path, %s)", "url_beg": "starts_with(path, %s)", "method": "method == %s",
	"hdr(host)": "host == %s", "req.hdr(host)": "host == %s", "hdr_beg(host)": "starts_with(host, %s)", "hdr_reg(host)": "matches(host, %s)", "hdr_dom(host)": "matches(host, %s)", "src": "in_cidr(client, [%s])", "dst_port": "port == %s", "ssl_fc_sni": "sni == %s",
}

// Translated is a condition of HAProxy in our words; "": it is none.
func Translated(v string) string {
	f := strings.Fields(strings.Trim(v, "{} "))
	ignoresCase := len(f) > 2 && f[1] == "-i"
	if ignoresCase {
		f = append(f[:1], f[2:]...)
	}
	if len(f) != 2 || conditions[f[0]] == "" {
		return ""
	}
	value := f[1]
	switch f[0] {
	case "path_end":
		value = regexp.QuoteMeta(value) + "$"
	case "path_sub":
		value = regexp.QuoteMeta(value)
	case "hdr_dom(host)": // It also matches the names below.
		value = `(^|[.])` + strings.ReplaceAll(strings.ToLower(value), ".", "[.]") + "$"
	}
	format := conditions[f[0]]
	switch {
	case !ignoresCase:
	case strings.HasPrefix(format, "matches("):
		value = "(?i)" + value
	case f[0] == "method":
		value = strings.ToUpper(value)
	default: // The host and the TLS name are in lower case already.
		format = strings.Replace(format, "path", "lower(path)", 1)
		value = strings.ToLower(value)
	}
	return fmt.Sprintf(format, config.Quote(value))
}

// Operators are what other languages write in a condition, by what the HCL parser stumbles over, with what to write here.
var Operators = map[string]struct{ Wrong, Right string }{
	"=":   {`"=" is not a comparison`, `write two equals signs: path == "/v1"`},
	"~":   {`"~" is not an operator`, `write matches(path, "^/v[0-9]+/")`},
	"and": {`"and" is not an operator`, "write && instead"},
	"or":  {`"or" is not an operator`, "write || instead"},
	"not": {`"not" is not an operator`, `write method != "GET", or ! in front of parentheses or a function: !starts_with(path, "/v1/")`},
	"map": {"a condition cannot use a map", `write matches(header["user-agent"], "a|b") or one_of(host, ["a", "b"])`},
	"in":  {`"in" is not an operator`, `write one_of(method, ["GET", "HEAD"]), or in_cidr(client, ["198.51.100.0/24"])`},
}

var (
	attributeSign = regexp.MustCompile(`([\w-]+)[ \t]*=(?:[^=]|$)`) // of `name = ...`, not of a comparison
	afterNot      = regexp.MustCompile(`\bnot[ \t]+$`)              // HCL takes it for an operand, and stumbles over what it negates
)

// operatorLook is how far before its mistake the beginning of a condition is looked for.
const operatorLook = 512

// operator explains a finding of the HCL parser in a condition at rng that is an operator of another language; right is "" when it is
// something else.
func (s *Source) operator(rng hcl.Range) (wrong, right string) {
	if !rng.CanSliceBytes(s.Src) {
		return "", ""
	}
	before := s.Src[max(0, rng.Start.Byte-operatorLook):rng.Start.Byte]
	o, known := Operators[string(rng.SliceBytes(s.Src))]
	if !known && afterNot.Match(before) {
		o, known = Operators["not"], true
	}
	if !known {
		return "", ""
	}
	signs := attributeSign.FindAllSubmatch(before, -1)
	if len(signs) == 0 || string(signs[len(signs)-1][1]) != "when" {
		return "", ""
	}
	return o.Wrong, o.Right
}
