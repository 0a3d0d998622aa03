package draft

import (
	"regexp"
	"slices"
	"strings"
)

// Headers are changes of header fields.
type Headers struct {
	Remove  []string
	Set     []Field
	Add     []Field
	Replace []Replacement // of what the other side says
	Unknown []string      // of Remove: those that the other program sets to a value that skein does not have
	Then    []Stage       // They follow in order, and each sees the result of what precedes it.

	RemoveAlways []string // These of Remove are also removed from skein's own errors.
}

// Stage is changes of a response that depend on it. They have no further stages.
type Stage struct {
	When Cond
	Headers
	Above []string
}

// stages returns all changes of h, of which the first has no condition.
func (h Headers) stages() []Stage {
	later := h.Then
	h.Then = nil
	return append([]Stage{{Headers: h}}, later...)
}

// addToResponses writes the blocks `response_headers`.
func (h Headers) addToResponses(b *Block) {
	for _, s := range h.stages() {
		for _, inner := range s.blocks("response_headers") {
			inner.Above, s.Above = s.Above, nil
			if !s.When.IsAlways() {
				inner.Items = slices.Insert(inner.Items, 0, Item{Word: "when", Value: s.When.String()})
			}
			b.Add(inner)
		}
	}
}

// Field is a header field.
type Field struct {
	Name  string
	Value Text

	NotOnErrors bool
	Always      bool // skein's own errors get it too, such as 401 and 503.
}

// Replacement has With, in which $1 is a group, in the place of what an expression matches in the value of a field.
type Replacement struct {
	Name, Expr string
	With       Text
	Implied    bool // The original does it without a line in its file.
}

func (h Headers) empty() bool {
	return len(h.Remove)+len(h.Set)+len(h.Add)+len(h.Replace)+len(h.Then) == 0
}

// and is h with more behind it: what more removes or sets is gone of what h has written, and what it replaces gives way there, too.
func (h Headers) and(more Headers) Headers {
	if n := len(h.Then); n > 0 {
		later := more.Then
		h.Then, more.Then = slices.Clone(h.Then), nil
		if last := &h.Then[n-1]; last.When.IsAlways() {
			last.Headers = last.and(more)
		} else if !more.empty() {
			h.Then = append(h.Then, Stage{Headers: more})
		}
		h.Then = append(h.Then, later...)
		return h
	}
	gone := func(f Field) bool {
		return has(more.Set, f.Name) || slices.ContainsFunc(more.Remove, func(name string) bool { return strings.EqualFold(name, f.Name) })
	}
	written := func(all []Field) []Field {
		all = slices.DeleteFunc(slices.Clone(all), gone)
		for i, f := range all {
			for _, r := range more.Replace {
				if strings.EqualFold(r.Name, f.Name) {
					all[i].Value = r.in(all[i].Value)
				}
			}
		}
		return all
	}
	return Headers{
		Remove: concat(h.Remove, more.Remove), Replace: concat(h.Replace, more.Replace), Unknown: concat(h.Unknown, more.Unknown),
		Set: concat(written(h.Set), more.Set), Add: concat(written(h.Add), more.Add), Then: more.Then,
		RemoveAlways: concat(h.RemoveAlways, more.RemoveAlways),
	}
}

// joinHeaders returns the changes of one or more parts, one after the other. It joins halves,
// because each join copies both of its sides.
func joinHeaders(parts []Headers) Headers {
	if len(parts) == 1 {
		return parts[0]
	}
	half := len(parts) / 2
	return joinHeaders(parts[:half]).and(joinHeaders(parts[half:]))
}

// in is what becomes of a value that is written here. One that varies stays.
func (r Replacement) in(t Text) Text {
	v, known := t.Constant()
	re, err := regexp.Compile(r.Expr)
	if !known || err != nil {
		return t
	}
	at := re.FindStringSubmatchIndex(v)
	if at == nil {
		return t
	}
	out := Plain(v[:at[0]])
	for _, p := range r.With {
		if p.Value == "" {
			p = Piece{Plain: string(re.ExpandString(nil, group.ReplaceAllString(p.Plain, "$${$1}"), v, at))}
		}
		out = append(out, p)
	}
	return append(out, Plain(v[at[1]:])...)
}

// varies reports whether h writes the header of r with a value that r leaves alone.
func (h Headers) varies(r Replacement) bool {
	return slices.ContainsFunc(concat(h.Set, h.Add), func(f Field) bool {
		_, constant := f.Value.Constant()
		return !constant && strings.EqualFold(f.Name, r.Name)
	})
}

var group = regexp.MustCompile(`\$([0-9])`)

// headerKey is the same for all spellings of a header's name.
func headerKey(name string) string {
	return strings.ReplaceAll(strings.ToLower(fieldName(name)), "_", "-")
}

// names returns the keys of the headers that h changes, each once.
func (h Headers) names() (keys []string) {
	for _, name := range h.Remove {
		keys = append(keys, headerKey(name))
	}
	for _, f := range concat(h.Set, h.Add) {
		keys = append(keys, headerKey(f.Name))
	}
	for _, r := range h.Replace {
		keys = append(keys, headerKey(r.Name))
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// split separates the changes of the headers with these keys from the rest.
func (h Headers) split(keys ...string) (named, rest Headers) {
	isNamed := map[string]bool{}
	for _, key := range keys {
		isNamed[key] = true
	}
	h.distribute(func(key string) *Headers {
		if isNamed[key] {
			return &named
		}
		return &rest
	})
	return named, rest
}

// keyedHeaders has the changes of each header by its key.
type keyedHeaders map[string]*Headers

func (h Headers) byKey() keyedHeaders {
	all := keyedHeaders{}
	h.distribute(func(key string) *Headers {
		if all[key] == nil {
			all[key] = &Headers{}
		}
		return all[key]
	})
	return all
}

func (k keyedHeaders) of(key string) Headers {
	if h := k[key]; h != nil {
		return *h
	}
	return Headers{}
}

// distribute appends each unconditional change to the Headers for the key of its header.
func (h Headers) distribute(to func(key string) *Headers) {
	for _, name := range h.Remove {
		part := to(headerKey(name))
		part.Remove = append(part.Remove, name)
	}
	for _, name := range h.RemoveAlways {
		part := to(headerKey(name))
		part.RemoveAlways = append(part.RemoveAlways, name)
	}
	for _, f := range h.Set {
		part := to(headerKey(f.Name))
		part.Set = append(part.Set, f)
	}
	for _, f := range h.Add {
		part := to(headerKey(f.Name))
		part.Add = append(part.Add, f)
	}
	for _, r := range h.Replace {
		part := to(headerKey(r.Name))
		part.Replace = append(part.Replace, r)
	}
}

func (h Headers) block(kind string) *Block {
	inner := &Block{Kind: kind, edits: h}
	if len(h.Remove) > 0 {
		var names []string
		for _, n := range h.Remove {
			if n = fieldName(n); !slices.ContainsFunc(names, func(o string) bool { return strings.EqualFold(o, n) }) {
				names = append(names, n)
			}
		}
		inner.Set("remove", OneOrList(names))
	}
	if len(h.Replace) > 0 {
		inner.Set("replace", replacements(h.Replace))
	}
	if len(h.Set) > 0 {
		inner.Set("set", fields(h.Set))
	}
	if len(h.Add) > 0 {
		inner.Set("add", fields(together(h.Add)))
	}
	if names := h.notOnErrors(); names != nil {
		inner.Set("not_on_errors", OneOrList(names))
	}
	if h.isAlways() {
		inner.Set("always", "true")
	}
	return inner
}

// notOnErrors returns the headers of which no value is for error answers.
func (h Headers) notOnErrors() (names []string) {
	all := concat(h.Set, h.Add)
	always := slices.DeleteFunc(slices.Clone(all), func(f Field) bool { return f.NotOnErrors })
	for i, f := range all {
		if !has(always, f.Name) && !has(all[:i], f.Name) {
			names = append(names, fieldName(f.Name))
		}
	}
	return names
}

// replacements writes those of one header together.
func replacements(all []Replacement) string {
	var names []string
	pairs := map[string][]string{}
	for _, r := range all {
		name := fieldName(r.Name)
		if i := slices.IndexFunc(names, func(n string) bool { return strings.EqualFold(n, name) }); i >= 0 {
			name = names[i]
		} else {
			names = append(names, name)
		}
		pairs[name] = append(pairs[name], "["+Quote(r.Expr)+", "+r.With.String()+"]")
	}
	lines := make([]string, len(names))
	for i, n := range names {
		lines[i] = Quote(n) + " = " + pairs[n][0]
		if len(pairs[n]) > 1 {
			lines[i] = Quote(n) + " = [" + strings.Join(pairs[n], ", ") + "]"
		}
	}
	if len(lines) == 1 {
		return "{ " + lines[0] + " }"
	}
	return "{\n" + strings.Join(lines, "\n") + "\n}"
}

// together has several values of one header in one line, which means the same (RFC 9110, section 5.3).
// That does not hold for Set-Cookie.
func together(all []Field) (out []Field) {
	for _, f := range all {
		i := slices.IndexFunc(out, func(o Field) bool { return strings.EqualFold(o.Name, f.Name) })
		if i < 0 || strings.EqualFold(fieldName(f.Name), "Set-Cookie") {
			out = append(out, f)
			continue
		}
		out[i].Value = slices.Concat(out[i].Value, Text{{Plain: ", "}}, f.Value)
	}
	return out
}

// fieldName takes the colon away that some write behind the name of a header: other programs send it, and nobody knows such a header.
func fieldName(s string) string { return strings.TrimRight(s, ": ") }

// String tells headers apart.
func (h Headers) String() string {
	var stages strings.Builder
	for _, s := range h.Then {
		stages.WriteString(s.When.String() + s.String() + "\n")
	}
	return stages.String() + strings.Join(h.Remove, ",") + " " + fields(h.Set) + " " + fields(h.Add) + " " + (Headers{Replace: h.Replace}).replaced() +
		strings.Join(h.notOnErrors(), ",") + " " + strings.Join(h.alwaysKeys(), ",")
}

func (h Headers) replaced() string {
	if len(h.Replace) == 0 {
		return ""
	}
	return replacements(h.Replace)
}

// fields writes a map, in which several values of one header are a list.
func fields(all []Field) string {
	var lines []string
	for i, f := range all {
		var values []string
		for _, o := range all {
			if strings.EqualFold(o.Name, f.Name) {
				values = append(values, o.Value.String())
			}
		}
		if len(values) > 1 {
			values = []string{"[" + strings.Join(values, ", ") + "]"}
		}
		if !has(all[:i], f.Name) {
			lines = append(lines, Quote(fieldName(f.Name))+" = "+values[0]+"\n")
		}
	}
	if len(lines) == 1 {
		return "{ " + strings.TrimSpace(lines[0]) + " }"
	}
	return "{\n" + strings.Join(lines, "") + "}"
}

func has(all []Field, name string) bool {
	return slices.ContainsFunc(all, func(f Field) bool { return strings.EqualFold(f.Name, name) })
}

// Cookies makes a block `server_cookies` of the attributes that another program adds to the cookies of servers, or takes away (`nosecure`); rest has
// what it does not know. nil: there is nothing to say.
func Cookies(names, attributes []string) (b *Block, rest []string) {
	b = &Block{Kind: "server_cookies"}
	if len(names) > 0 {
		b.Set("names", OneOrList(names))
	}
	n := len(b.Items)
	for _, a := range attributes {
		word, value, _ := strings.Cut(strings.TrimSpace(a), "=")
		switch strings.ToLower(strings.TrimSpace(word)) {
		case "secure":
			b.Set("secure", "true")
		case "nosecure":
			b.Set("secure", "false")
		case "httponly":
			b.Set("http_only", "true")
		case "nohttponly":
			b.Set("http_only", "false")
		case "samesite":
			b.Set("same_site", Quote(strings.ToLower(strings.TrimSpace(value))))
		case "":
		default:
			rest = append(rest, a)
		}
	}
	if len(b.Items) == n {
		return nil, rest
	}
	return b, rest
}

// Controlled reports whether skein itself writes a header of requests, or takes it from those of clients.
func Controlled(name string) bool {
	return slices.Contains([]string{
		"host", "connection", "keep-alive", "proxy-connection", "upgrade", "te", "http2-settings", "content-length", "transfer-encoding", "expect", "trailer",
		"forwarded", "x-forwarded-for", "x-forwarded-proto", "x-forwarded-host", "x-forwarded-port", "x-real-ip",
	}, strings.ToLower(fieldName(name)))
}

// Covers reports whether h takes from clients each header that o sets or removes.
func (h Headers) Covers(o Headers) bool {
	passes := func(name string) bool {
		_, changed, _ := h.valueOf(name)
		return !changed && !Controlled(name)
	}
	return !slices.ContainsFunc(o.Remove, passes) && !slices.ContainsFunc(o.Set, func(f Field) bool { return passes(f.Name) })
}
