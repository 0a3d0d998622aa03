package haproxy

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// redirect reads `redirect location URL`, `redirect prefix URL` and `redirect scheme https`, with their options.
func (t *site) redirect(words []string, when draft.Cond) ([]draft.Rule, error) {
	args := untilCondition(words)
	at := slices.IndexFunc(args, func(w string) bool {
		return slices.Contains([]string{"location", "prefix", "scheme"}, strings.ToLower(w))
	}) // among options in any order
	if at < 0 || at+1 >= len(args) {
		return nil, &impossible{"it has no target", ""}
	}
	t.r.noteUnknownOptions(t.now, args, "drop-query keep-query append-slash ignore-empty", "location prefix scheme code set-cookie set-cookie-fmt clear-cookie")
	kind := strings.ToLower(args[at])
	to, err := text(args[at+1])
	if err != nil {
		return nil, err
	}
	switch kind {
	case "location":
	case "prefix":
		if s, ok := to.Constant(); ok {
			to = draft.Plain(strings.TrimSuffix(s, "/"))
		}
		value := "uri"
		if slices.Contains(args, "drop-query") {
			value = "path"
		}
		to = append(to, draft.Piece{Value: value})
	case "scheme":
		to = append(to, draft.Piece{Plain: "://"}, draft.Piece{Value: "host"}, draft.Piece{Value: map[bool]string{true: "path", false: "uri"}[slices.Contains(args, "drop-query")]})
	}
	for _, option := range []string{"keep-query", "set-cookie-fmt", "ignore-empty"} {
		if slices.Contains(args, option) {
			t.r.note(t.now, draft.Decide, "the redirect is converted without `"+option+"`", "edit its route")
		}
	}
	rules := one("redirect", when, draft.Redirect{To: to, Status: status(args, "code", 302)})
	for word, rest := range map[string]string{"set-cookie": "; path=/;", "clear-cookie": "; path=/; Max-Age=0;"} {
		if i := slices.Index(args, word); i >= 0 && i+1 < len(args) {
			rules[0].With.Response.Add = append(rules[0].With.Response.Add, draft.Field{Name: "Set-Cookie", Value: draft.Plain(args[i+1] + rest)})
		}
	}
	if len(rules[0].With.Response.Add) > 1 {
		return nil, &impossible{"a redirect can set or clear only one cookie", "set the cookie with `response_headers` of the route"}
	}
	if slices.Contains(args, "append-slash") && kind != "location" {
		slashed := rules[0]
		slashed.When = draft.And(when, draft.Not(draft.Matches("path", "/$")))
		slashed.Do = draft.Redirect{To: slices.Concat(to, draft.Plain("/")), Status: status(args, "code", 302)}
		if len(to) == 1 { // A path that has its slash would be redirected to itself.
			rules = nil
		}
		rules = slices.Insert(rules, 0, slashed)
	}
	return rules, nil
}

// toHTTPS reports whether a rule is what `redirect = "https"` of a frontend does.
func toHTTPS(r draft.Rule) (status int, is bool) {
	do, ok := r.Do.(draft.Redirect)
	return do.Status, ok && r.With.Response.Add == nil && do.To.String() == `"https://${host}${uri}"` && r.When.String() == draft.Not(draft.Equal("scheme", "https")).String()
}

// answer reads `http-request return`.
func (t *site) answer(l line, args []string, when draft.Cond) ([]draft.Rule, error) {
	do := draft.Respond{Status: 200}
	var with draft.Change
	for i := 0; i < len(args); i++ {
		next := ""
		if i+1 < len(args) {
			next = args[i+1]
		}
		switch args[i] {
		case "status":
			do.Status = status(args, "status", 200)
		case "content-type":
			do.ContentType = next
		case "string":
			do.Body = draft.Plain(next)
		case "lf-string":
			body, err := text(next)
			if err != nil {
				return nil, err
			}
			do.Body = body
		case "file", "lf-file", "errorfile":
			body, err := t.r.file(l, next)
			if err != nil {
				return nil, &impossible{draft.Unreadable(next, err), "import on the host that has it, or put it into the directory of the configuration"}
			}
			if args[i] == "errorfile" {
				if head := strings.Fields(body); len(head) > 1 {
					do.Status = status(head, head[0], do.Status)
				}
				do.ContentType, with.Response.Add, body = page(body)
			}
			do.Body = draft.Plain(body)
			if args[i] == "lf-file" {
				if do.Body, err = text(body); err != nil {
					return nil, err
				}
			}
		case "hdr":
			if i++; i+1 >= len(args) {
				return nil, &impossible{"it has no header or no value", ""}
			}
			value, err := text(args[i+1])
			if err != nil {
				return nil, err
			}
			with.Response.Add = append(with.Response.Add, draft.Field{Name: next, Value: value})
		default:
			return nil, &impossible{"skein has no `http-request return " + args[i] + "`", ""}
		}
		i++
	}
	return []draft.Rule{{Name: "answer", When: when, Do: do, With: with}}, nil
}

// page splits one of HAProxy's error files, which is a whole HTTP response.
func page(file string) (contentType string, others []draft.Field, body string) {
	head, body, _ := strings.Cut(strings.ReplaceAll(file, "\r\n", "\n"), "\n\n")
	for l := range strings.SplitSeq(head, "\n") {
		if name, value, ok := strings.Cut(l, ":"); ok && strings.EqualFold(name, "Content-Type") {
			contentType = strings.TrimSpace(value)
		} else if ok && !strings.Contains(name, " ") && !draft.Controlled(name) {
			others = append(others, draft.Field{Name: name, Value: draft.Plain(strings.TrimSpace(value))})
		}
	}
	return contentType, others, body
}
