package keepalived

import (
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// miscCheck makes c a check by the script of MISC_CHECK. It reports false if the servers' commands differ in more than their addresses and ports.
func (r *reader) miscCheck(service, check node, backend string, c *draft.Block) bool {
	var common []string
	for _, s := range service.inner {
		if !strings.EqualFold(s.words[0], "real_server") {
			continue
		}
		own := r.miscCommand(s)
		if own == nil || common != nil && !slices.Equal(common, own) {
			return false
		}
		common = own
	}
	script := &draft.Block{Kind: "script", Name: backend}
	script.Set("command", draft.List(common))
	user, _ := check.find("user")
	r.accountOf(r.hosts[0], user, 1).write(script)
	c.Name = "script"
	c.Set("name", draft.Quote(r.draft.AddScript(script)))
	r.note(check, draft.Changed, "the script is in the text for node.hcl", "")
	if n, ok := check.find("misc_dynamic"); ok {
		r.note(n, draft.Decide, "every exit status but 0 means that the server is down", "let the script exit with 0; an `agent` on each server can set its weight")
	}
	return true
}

// miscCommand returns the command that checks a server, with variables for its address and port; nil: it has none.
func (r *reader) miscCommand(server node) []string {
	check, _ := server.find("MISC_CHECK")
	path, ok := check.find("misc_path")
	if !ok {
		return nil
	}
	words := r.checkCommand(path)
	address := regexp.MustCompile(`(^|[^\w.])` + regexp.QuoteMeta(server.word(1)) + `($|[^\w.])`)
	if words[0] == "/bin/sh" && len(words) == 3 && !strings.Contains(words[2], "'") {
		words[2] = address.ReplaceAllString(words[2], "${1}$${SKEIN_ADDRESS}$2")
		return words
	}
	line, within := "exec", false
	for i, w := range words {
		quoted := "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		switch {
		case w == server.word(1):
			words[i], quoted = "$SKEIN_ADDRESS", "$SKEIN_ADDRESS"
		case w == server.word(2):
			words[i], quoted = "$SKEIN_PORT", "$SKEIN_PORT"
		case address.MatchString(w):
			quoted, within = strings.TrimSuffix(address.ReplaceAllString(quoted, "${1}'$$SKEIN_ADDRESS'$2"), "''"), true
		}
		line += " " + quoted
	}
	if within { // Only a shell replaces a part of a word, as in dig's @ADDRESS.
		return []string{"/bin/sh", "-c", line}
	}
	return words
}
