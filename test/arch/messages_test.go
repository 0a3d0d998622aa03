package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// readsText has the functions that may search or compare the text of a message, with the reason.
var readsText = map[string]string{
	"api/document LastError":                  "it only shortens a text for display",
	"node/acme failed":                        "it only keeps the beginning of a text for display",
	"node/bgp peerReport":                     "it only shortens a text for display",
	"state AccessChange":                      "it decodes a released format",
	"api/internal/revisions confirmsUnjudged": "it decodes a released format",
	"state IsReverted":                        "it decodes a released format",
	"state KindOf":                            "it decodes a released format",
	"state MayHaveCleared":                    "it decodes a released format",
	"state ChangesLostTo":                     "it finds two copies of one stored entry",
	"cluster/internal/membership changes":     "it pairs the entries of one command on two sides",
	"api/document Merge":                      "it adds up the equal groups of several nodes",
	"api/internal/traffic withhold":           "it removes secrets from a text",
	"api/internal/events eventOf":             "the history stores an event's kind and name only as its first words",
	"api/internal/events serverReading":       "it prints a text only once",
	"cmd/skein/internal/propose drawFindings": "it prints a text only once",
	"cmd/skein/internal/offline pathNotes":    "it prints a text only once",
	"node/notify/incident ending":             "it only shortens a text for display",
}

// readsMessage reports whether n searches, rewrites or compares the text of a message. A comparison
// counts if it has a literal text, or the What of a history entry or an alarm. Others find
// repetitions for the log, or compare codes.
func readsMessage(n ast.Node) bool {
	searches := []string{
		"Contains", "HasPrefix", "HasSuffix", "Index", "Cut", "CutPrefix", "CutSuffix", "EqualFold",
		"MatchString", "FindStringSubmatch", "Replace",
	}
	isEmpty := func(e ast.Expr) bool { return types.ExprString(e) == `""` }
	isWording := func(e ast.Expr) bool {
		code := types.ExprString(e)
		return strings.Contains(code, `"`) || strings.HasSuffix(code, ".What")
	}
	switch n := n.(type) {
	case *ast.CallExpr:
		search, ok := n.Fun.(*ast.SelectorExpr)
		return ok && slices.Contains(searches, search.Sel.Name) && slices.ContainsFunc(n.Args, isMessage)
	case *ast.BinaryExpr:
		sides := []ast.Expr{n.X, n.Y}
		compares := (n.Op == token.EQL || n.Op == token.NEQ) && !slices.ContainsFunc(sides, isEmpty)
		return compares && slices.ContainsFunc(sides, isMessage) && slices.ContainsFunc(sides, isWording)
	case *ast.CompositeLit: // The keys of maps are written without the names of their fields.
		_, named := n.Type.(*ast.Ident)
		return named && slices.ContainsFunc(n.Elts, func(e ast.Expr) bool { return isMessage(e) && isWording(e) })
	case *ast.SwitchStmt:
		return isMessage(n.Tag) && slices.ContainsFunc(n.Body.List, func(c ast.Stmt) bool {
			return slices.ContainsFunc(c.(*ast.CaseClause).List, isWording)
		})
	}
	return false
}

func isMessage(e ast.Expr) bool {
	messages := []string{"What", "Why", "Message", "Summary", "Error", "Hint", "Problem", "Detail", "Reason", "FitReason"}
	if call, ok := e.(*ast.CallExpr); ok {
		e = call.Fun
	}
	field, ok := e.(*ast.SelectorExpr)
	return ok && slices.Contains(messages, field.Sel.Name)
}

func TestComparisonsOfMessagesAreFound(t *testing.T) {
	for code, want := range map[string]bool{
		`slices.Contains(records, p.What)`: true, `p.What == record`: true, `"gone" != err.Error()`: true,
		`words.Replace(e.Hint)`: true, `p.What == ""`: false, `p.Code == code`: false,
		`key{p.What, 1}`: true, `Event{What: p.What}`: false,
	} {
		if e, err := parser.ParseExpr(code); err != nil || readsMessage(e) != want {
			t.Errorf("%s: want %v (%v)", code, want, err)
		}
	}
}

// Messages are for people and may change. A decision reads a code or a structure.
func TestNoDecisionReadsTheTextOfAMessage(t *testing.T) {
	found := map[string]bool{}
	for _, f := range files(t) {
		judges := func(dir string) bool { return below(f.dir, dir) }
		if f.test || !slices.ContainsFunc([]string{"api", "cluster", "cmd", "admin", "node", "state"}, judges) {
			continue
		}
		src, err := parser.ParseFile(token.NewFileSet(), "../../"+f.path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range src.Decls {
			fn, ok := d.(*ast.FuncDecl)
			if !ok {
				continue
			}
			ast.Inspect(fn, func(n ast.Node) bool {
				if readsMessage(n) {
					found[f.dir+" "+fn.Name.Name] = true
				}
				return true
			})
		}
	}
	for name := range found {
		if readsText[name] == "" {
			t.Errorf("%s searches the text of a message: give the message a code", name)
		}
	}
	for name := range readsText {
		if !found[name] {
			t.Errorf("%s searches no message any more: delete it from readsText", name)
		}
	}
}
