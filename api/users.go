package api

import (
	"errors"
	"net/http"
	"regexp"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/skeinlb/skein/state"
)

// UserList is the answer to /v1/users.
type UserList struct {
	AsOf  AsOf   `json:"as_of"`
	Users []User `json:"users"`
}

// User may use the admin port.
type User struct {
	Name string    `json:"name"`
	Role string    `json:"role"` // viewer, operator or admin
	By   string    `json:"by,omitempty"`
	At   time.Time `json:"at,omitzero"` // of the last change

	Tokens []UserToken `json:"tokens,omitempty"`
}

// UserToken lets a program do what its user may, until it ends.
type UserToken struct {
	ID   string    `json:"id"`
	Ends time.Time `json:"ends"`
	By   string    `json:"by,omitempty"`
	At   time.Time `json:"at,omitzero"`
}

// UserTokenRequest asks for a token of a user.
type UserTokenRequest struct {
	Seconds int64 `json:"seconds"` // that it lasts
}

// NewUserToken is the only answer that has the token itself.
type NewUserToken struct {
	User  string    `json:"user"`
	ID    string    `json:"id"`
	Token string    `json:"token"`
	Ends  time.Time `json:"ends"`
}

// UserRequest adds a user, or changes one: what is not given stays.
type UserRequest struct {
	Role     string `json:"role,omitempty"`     // what the user may do; a new user needs it
	Password string `json:"password,omitempty"` // 8 to 72 bytes; a new user needs it
}

var userName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

func describeUser(u state.User) User {
	d := User{Name: u.Name, Role: string(u.Role), By: u.By, At: u.At}
	for _, t := range u.Tokens {
		d.Tokens = append(d.Tokens, UserToken{ID: t.ID, Ends: t.Ends, By: t.By, At: t.At})
	}
	return d
}

func (s *Server) getUsers(w http.ResponseWriter, _ *http.Request) error {
	l := UserList{AsOf: s.asOf(), Users: []User{}}
	for _, u := range s.opts.Views.Get().Users {
		l.Users = append(l.Users, describeUser(u))
	}
	return answer(w, l)
}

// putUser adds a user.
func (s *Server) putUser(w http.ResponseWriter, r *http.Request) error { return s.setUser(w, r, true) }

// postUser changes one, who has to log in again.
func (s *Server) postUser(w http.ResponseWriter, r *http.Request) error {
	return s.setUser(w, r, false)
}

func (s *Server) setUser(w http.ResponseWriter, r *http.Request, added bool) error {
	var req UserRequest
	if err := decode(r.Body, &req); err != nil {
		return err
	}
	name, role := r.PathValue("user"), state.UserRole(req.Role)
	switch {
	case !userName.MatchString(name):
		return errorf(CodeBadRequest, "use letters, digits, '-', '_' and '.', at most 63, a letter or digit first", "%q cannot be the name of a user", name)
	case req.Role != "" && !role.Covers(state.Viewer):
		return errorf(CodeBadRequest, "use viewer, operator or admin", "unknown role %q", req.Role)
	case added && (req.Role == "" || req.Password == ""):
		return errorf(CodeBadRequest, "", "a new user needs a role and a password")
	case req.Role == "" && req.Password == "":
		return errorf(CodeBadRequest, "", "the request has neither a role nor a password, so there is nothing to change")
	}
	var found state.User
	if reached, err := s.reached(r.Context(), func(v *state.View) string {
		found, _ = v.User(name)
		same := found.Name != "" && (role == "" || role == found.Role) &&
			(req.Password == "" || len(req.Password) <= maxPassword && bcrypt.CompareHashAndPassword([]byte(found.Hash), []byte(req.Password)) == nil)
		return when(same, "user %s has the role %s%s", name, found.Role, when(req.Password != "", " and this password"))
	}); err != nil {
		return err
	} else if reached {
		return answer(w, describeUser(found))
	}
	cmd := state.PutUser{Name: name, New: added, Role: role, By: s.author(r), At: time.Now()}
	var err error
	if req.Password != "" {
		if cmd.Hash, err = hashPassword(req.Password); err != nil {
			return err
		}
	}
	if cmd.Key, err = s.newSessionKey(name); err != nil {
		return err
	}
	if _, err := s.propose(r.Context(), cmd); errors.Is(err, state.ErrExists) {
		return errorf(CodeConflict, "`skein user role` and `skein user password` change one", "%v", err)
	} else if err != nil {
		return err
	}
	u, ok := s.opts.Views.Get().User(name)
	if !ok {
		return errorf(CodeNotFound, "", "user %q has been removed in the meantime", name)
	}
	return answer(w, describeUser(u))
}

// hashPassword is the kind of hash that a userlist in the configuration takes, too.
func hashPassword(password string) (string, error) {
	if n := len(password); n < minPassword || n > maxPassword {
		return "", errorf(CodeBadRequest, "", "a password must have %d to %d bytes; this one has %d", minPassword, maxPassword, n)
	}
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.DefaultCost)
	return string(hash), err
}

func (s *Server) deleteUser(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("user")
	if reached, err := s.reached(r.Context(), func(v *state.View) string {
		var names []string
		for _, u := range v.Users {
			names = append(names, u.Name)
		}
		return absent("user", name, names)
	}); err != nil {
		return err
	} else if reached {
		return answer(w, User{Name: name})
	}
	u, _ := s.opts.Views.Get().User(name)
	if _, err := s.propose(r.Context(), state.RemoveUser{Name: name, By: s.author(r), At: time.Now()}); err != nil {
		return err
	}
	return answer(w, User{Name: name, Role: string(u.Role)})
}
