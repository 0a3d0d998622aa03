package haproxy

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/importer/draft"
)

// auth reads `http-request auth [realm X] unless { http_auth(LIST) }`.
func (t *site) auth(l line, args []string, when draft.Cond) ([]draft.Rule, error) {
	list, rest := when.LoggedOut()
	if list == "" {
		return nil, &impossible{"it does not name a userlist", "write a `userlist`, and `auth` in the frontend or a route"}
	}
	realm := ""
	if len(args) > 1 && args[0] == "realm" {
		realm = args[1]
	}
	if !t.r.userlist(l, list, realm) {
		return one("closed", rest, draft.Respond{Status: 403}), nil
	}
	all, _, _ := strings.Cut(list, "/")
	return one("", rest, draft.Change{Auth: draft.Name(list), AuthWithin: draft.Name(all)}), nil
}

// member reports whether a user is in a group: by a line of its own, or by that of the group.
func (r *reader) member(list, group string, u line) bool {
	has := func(l line, word, name string) bool {
		i := slices.Index(l.words, word)
		return i > 0 && slices.Contains(strings.Split(l.word(i+1), ","), name)
	}
	return has(u, "groups", group) || slices.ContainsFunc(r.users[list], func(l line) bool { return l.words[0] == "group" && l.word(1) == group && has(l, "users", u.word(1)) })
}

// userlist writes a list of users once. It reports whether anybody is in it.
func (r *reader) userlist(l line, name, realm string) bool {
	if known, done := r.listed[name]; done {
		return known
	}
	var users []string
	all, group, grouped := strings.Cut(name, "/")
	for _, u := range r.users[all] {
		if u.words[0] != "user" || len(u.words) < 4 || grouped && !r.member(all, group, u) {
			continue
		}
		hash := u.words[3]
		if u.words[2] == "insecure-password" {
			hash = draft.SHA(hash)
			r.draft.Notes.Add(draft.Note{Place: place(u), Kind: draft.Changed, What: "user " + u.words[1], Why: "the password was plain text; it is hashed now", Way: "`htpasswd -nB " + u.words[1] + "` makes a better hash"})
		}
		users = append(users, u.words[1]+":"+hash)
	}
	b, unusable := draft.Userlist(draft.Name(name), realm, users)
	if len(unusable) > 0 {
		r.note(l, draft.Decide, "skein does not support the hashes of the passwords of "+strings.Join(unusable, ", "), "`htpasswd -nB NAME` makes one for the userlist; until then they cannot log in")
	}
	if b != nil {
		r.draft.Parts = append(r.draft.Parts, b)
	}
	r.listed[name] = b != nil
	return b != nil
}
