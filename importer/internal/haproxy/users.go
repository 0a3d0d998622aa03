package haproxy

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// auth reads `http-request auth [realm X] unless { http_auth(LIST) }`.
func (t *site) auth(l line, args []string, when draft.Cond) ([]draft.Rule, error) {
	lists, rest := when.LoggedOut()
	if lists == nil {
		return nil, &impossible{"it does not name a userlist", "write a `userlist`, and `auth` in the frontend or a route"}
	}
	realm := t.name
	if len(args) > 1 && args[0] == "realm" {
		realm = args[1]
	}
	name := t.r.userlist(l, lists, realm)
	if name == "" {
		return one("closed", rest, draft.Respond{Status: 403}), nil
	}
	do := draft.Change{Auth: name}
	all, _, _ := strings.Cut(lists[0], "/")
	if !slices.ContainsFunc(lists, func(list string) bool { return !strings.HasPrefix(list+"/", all+"/") }) {
		do.AuthWithin = t.r.userlistName(all)
	}
	return one("", rest, do), nil
}

// userlistName returns skein's name for the union of some lists and groups.
func (r *reader) userlistName(lists ...string) string {
	key := strings.Join(lists, " ")
	if r.userlists[key] == "" {
		taken := map[string]bool{}
		for _, name := range r.userlists {
			taken[name] = true
		}
		r.userlists[key] = draft.Unique(draft.Name(key), taken)
	}
	return r.userlists[key]
}

// member reports whether a user is in a group: by a line of its own, or by that of the group.
func (r *reader) member(list, group string, u line) bool {
	has := func(l line, word, name string) bool {
		i := slices.Index(l.words, word)
		return i > 0 && slices.Contains(strings.Split(l.word(i+1), ","), name)
	}
	return has(u, "groups", group) || slices.ContainsFunc(r.users[list], func(l line) bool { return l.words[0] == "group" && l.word(1) == group && has(l, "users", u.word(1)) })
}

// usersOf returns the users of "LIST" or "LIST/GROUP", as htpasswd writes them.
func (r *reader) usersOf(name string) (users []string) {
	all, group, grouped := strings.Cut(name, "/")
	for _, u := range r.users[all] {
		if u.words[0] != "user" || len(u.words) < 4 || grouped && !r.member(all, group, u) {
			continue
		}
		hash := valueOf(u.from(2), "password")
		if slices.Contains(u.from(2), "insecure-password") {
			hash = draft.SHA(valueOf(u.from(2), "insecure-password"))
			r.draft.Notes.Add(draft.Note{Place: place(u), Kind: draft.Changed, What: "user " + u.words[1], Why: "the password was plain text; it is hashed now", Way: "`htpasswd -nB " + u.words[1] + "` makes a better hash"})
		}
		if len(u.unset) > 0 { // The name of the variable must not become the password.
			hash = ""
		}
		users = append(users, u.words[1]+":"+hash)
	}
	return users
}

// userlist writes the union of some lists and groups once. It returns its name, or "" if it has no
// user.
func (r *reader) userlist(l line, lists []string, realm string) string {
	name := r.userlistName(lists...)
	if first, listed := r.realms[name]; listed {
		if first != realm {
			r.caveat(l, draft.FirstRealm)
		}
		return name
	}
	var users []string
	hashes := map[string]string{}
	for _, list := range lists {
		for _, u := range r.usersOf(list) {
			user, hash, _ := strings.Cut(u, ":")
			if hashes[user] == "" {
				hashes[user], users = hash, append(users, u)
			} else if hashes[user] != hash {
				r.note(l, draft.Decide, "the user "+user+" has several passwords; until you decide, only one is valid", "choose it in the userlist "+name)
			}
		}
	}
	b, unusable := draft.Userlist(name, realm, users)
	if len(unusable) > 0 {
		r.note(l, draft.Decide, "skein does not support the hashes of the passwords of "+strings.Join(unusable, ", "), "`htpasswd -nB NAME` makes one for the userlist; until then they cannot log in")
	}
	if b == nil {
		return ""
	}
	r.draft.Parts = append(r.draft.Parts, b)
	r.realms[name] = realm
	return name
}
