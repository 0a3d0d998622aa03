package access

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/state"
)

const (
	SessionCookie = "skein_session"
	sessionLife   = 12 * time.Hour

	// maxPassword is what bcrypt looks at, in bytes.
	maxPassword = 72
	minPassword = 8

	// maxChecks bounds the passwords that wait to be checked, one after the other, so that nobody takes the processors from the traffic.
	maxChecks = 32
)

// A session is no row in a table but a text that its user's key has signed: user:id:end:signature. The key is in the replicated state, so that every
// node takes the session, after a restart, too, and another key ends all sessions of the user everywhere.
type session struct {
	user, id string
	ends     time.Time
}

func (v session) signed(key []byte) string {
	text := fmt.Sprintf("%s:%s:%d", v.user, v.id, v.ends.Unix())
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return text + ":" + base64.RawURLEncoding.EncodeToString(h.Sum(nil))
}

func readSession(text string) (s session, ok bool) {
	parts := strings.Split(text, ":")
	if len(parts) != 4 {
		return s, false
	}
	ends, err := strconv.ParseInt(parts[2], 10, 64)
	return session{parts[0], parts[1], time.Unix(ends, 0).UTC()}, err == nil
}

// NewSessionKey makes a sealed key for the sessions of a user.
func (s *Handlers) NewSessionKey(user string) ([]byte, error) {
	key := make([]byte, 32)
	rand.Read(key)
	sealed, err := s.opts.Seal(state.SessionKeyPurpose(user), key)
	if err != nil {
		return nil, document.Errorf(document.CodeConflict, "create the cluster again with this version, or run the command on another node", "the key of the user's sessions cannot be stored: %v", err)
	}
	return sealed, nil
}

// sessionOf returns who a cookie belongs to.
func (s *Handlers) sessionOf(text string, now time.Time) (session, state.User, bool) {
	claim, ok := readSession(text)
	if !ok || !claim.ends.After(now) {
		return session{}, state.User{}, false
	}
	u, ok := s.links.user(s.opts.Views.Get(), claim.user)
	if !ok || hasEnded(u, claim.id) || s.logouts.has(claim.id) {
		return session{}, state.User{}, false
	}
	key, err := s.opts.Open(state.SessionKeyPurpose(u.Name), u.Key)
	if err != nil {
		s.opts.Log.Error("sessions of a user cannot be checked on this node", "user", u.Name, "err", err)
		return session{}, state.User{}, false
	}
	return claim, u, hmac.Equal([]byte(claim.signed(key)), []byte(text))
}

// noPassword is a hash to compare with while there are no users.
const noPassword = "$2a$10$AlWYFVfKK./eHPRoitG8hOYk3JyQxYfU3kSIDlID6AnRTkmgRtqYm"

// rightPassword checks a password, which takes a while on purpose. Passwords of unknown users are wrong after the same time.
func (s *Handlers) rightPassword(r *http.Request, user, password string) (state.User, bool, error) {
	if s.checking.Add(1) > maxChecks {
		s.checking.Add(-1)
		return state.User{}, false, document.Errorf(document.CodeTooMany, "try again in a moment", "too many logins at this moment")
	}
	defer s.checking.Add(-1)
	select {
	case s.checks <- struct{}{}:
	case <-r.Context().Done():
		return state.User{}, false, r.Context().Err()
	}
	defer func() { <-s.checks }()
	v := s.opts.Views.Get()
	u, known := v.User(user)
	hash := cmp.Or(u.Hash, noPassword)
	if !known && len(v.Users) > 0 {
		hash = v.Users[0].Hash
	}
	right := bcrypt.CompareHashAndPassword([]byte(hash), []byte(password)) == nil
	return u, right && known && len(password) <= maxPassword, nil
}

func (s *Handlers) PostSession(w http.ResponseWriter, r *http.Request) error {
	var req document.Login
	if err := handler.Decode(r.Body, &req); err != nil {
		return err
	}
	if req.Link != "" {
		return s.logInByLink(w, r, req.Link)
	}
	who := req.User + "@" + AddressOf(r).String()
	u, err := s.checkPassword(w, r, req.User, req.Password)
	if err != nil {
		if _, known := s.opts.Views.Get().User(req.User); !known { // it may be a password in the wrong field
			who = Stranger + AddressOf(r).String()
		}
		s.auditStranger(who, "log in", err.Error())
		return err
	}
	s.audit(who, "log in", "done")
	return s.begin(w, u)
}

// checkPassword returns the user whose password it is, as of that password. It counts those that are wrong.
func (s *Handlers) checkPassword(w http.ResponseWriter, r *http.Request, user, password string) (state.User, error) {
	now := time.Now()
	attempt := newTry(user, AddressOf(r))
	if wait := s.attempts.begin(attempt, now); wait > 0 {
		after := int(wait/time.Second) + 1
		w.Header().Set("Retry-After", strconv.Itoa(after))
		return state.User{}, document.Errorf(document.CodeTooMany, fmt.Sprintf("try again in %d s", after), "too many wrong passwords")
	}
	u, right, err := s.rightPassword(r, user, password)
	if err != nil {
		s.attempts.forgive(attempt, now)
		return state.User{}, err
	}
	if !right {
		return state.User{}, document.Errorf(document.CodeUnauthorized, "", "the user or the password is wrong")
	}
	s.attempts.forgive(attempt, now)
	return u, nil
}

// begin gives a user a session, signed with the key that u has: where that was changed meanwhile, the session is none.
func (s *Handlers) begin(w http.ResponseWriter, u state.User) error {
	key, err := s.opts.Open(state.SessionKeyPurpose(u.Name), u.Key)
	if err != nil {
		return document.Errorf(document.CodeConflict, "ask another node", "this node cannot decrypt the key of the user's sessions: %v", err)
	}
	is := session{user: u.Name, id: rand.Text(), ends: time.Now().Add(sessionLife).UTC().Truncate(time.Second)}
	setCookie(w, is.signed(key), int(sessionLife/time.Second))
	return handler.Answer(w, document.Session{User: u.Name, Role: string(u.Role), Ends: is.ends})
}

// PutOwnPassword changes the password of who is logged in, who has to know the present one: a browser may have been left alone. Other sessions of the
// user end, and this one goes on under a new cookie.
func (s *Handlers) PutOwnPassword(w http.ResponseWriter, r *http.Request) error {
	var req document.OwnPassword
	if err := handler.Decode(r.Body, &req); err != nil {
		return err
	}
	p, _ := handler.PersonOf(r)
	if p.Session == "" {
		return document.Errorf(document.CodeBadRequest, "log in with the password", "a token cannot change a password")
	}
	u, err := s.checkPassword(w, r, p.User.Name, req.Password)
	if err != nil {
		return err
	}
	hash, err := hashPassword(req.New)
	if err != nil {
		return err
	}
	if u.Key, err = s.NewSessionKey(u.Name); err != nil {
		return err
	}
	if _, err := s.proposer.Propose(r.Context(), state.PutUser{Name: u.Name, Hash: hash, Key: u.Key, By: p.String(), At: time.Now()}); err != nil {
		return err
	}
	return s.begin(w, u)
}

// setCookie gives the browser its session; with an age below 0 it takes it back.
func setCookie(w http.ResponseWriter, value string, age int) {
	http.SetCookie(w, &http.Cookie{
		Name: SessionCookie, Value: value, Path: "/", MaxAge: age, Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode,
	})
}

func (s *Handlers) GetSession(w http.ResponseWriter, r *http.Request) error {
	p, _ := handler.PersonOf(r)
	return handler.Answer(w, document.Session{User: p.User.Name, Role: string(p.User.Role), Ends: p.Ends})
}

// DeleteSession ends the session on this node at once, and on the others when there is a quorum.
func (s *Handlers) DeleteSession(w http.ResponseWriter, r *http.Request) error {
	p, _ := handler.PersonOf(r)
	if p.Session == "" {
		return document.Errorf(document.CodeBadRequest, "revoke it: skein user revoke "+p.User.Name+" "+p.Token, "a token cannot log out")
	}
	ended := document.Session{User: p.User.Name, Role: string(p.User.Role), Ends: time.Now().UTC()}
	if !s.links.dropGuest(p.User.Name) {
		key, err := s.opts.Open(state.SessionKeyPurpose(p.User.Name), p.User.Key)
		if err != nil {
			return err
		}
		out := logout{User: p.User.Name, ID: p.Session, Until: p.Ends, KeySum: keySum(key)}
		endedHere := s.logouts.add(out, ended.Ends)
		err = handler.ErrNoLeader
		if s.peers.AsOf().Quorum {
			err = s.storeLogout(r.Context(), out)
		}
		if err != nil && !endedHere {
			return err
		}
		ended.Pending = err != nil
	}
	setCookie(w, "", -1)
	return handler.Answer(w, ended)
}
