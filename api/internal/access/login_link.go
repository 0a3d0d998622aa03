package access

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// linkLife is how long a link to log in is valid.
const linkLife = 10 * time.Minute

// loginLinks are the unused links of this process, by the hash of their codes.
type loginLinks struct {
	mu  sync.Mutex
	all map[[sha256.Size]byte]loginLink
	// guest is the user of root's link while no user can be stored. Its sessions end with this process.
	guest state.User
}

// user returns the stored user of that name, or else the guest.
func (l *loginLinks) user(v *state.View, name string) (state.User, bool) {
	if u, stored := v.User(name); stored {
		l.dropGuest(name)
		return u, true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.guest, name != "" && l.guest.Name == name
}

// dropGuest ends the sessions of the guest, and reports whether it had that name.
func (l *loginLinks) dropGuest(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.guest.Name != name {
		return false
	}
	l.guest = state.User{}
	return true
}

func (l *loginLinks) setGuest(u state.User) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.guest = u
}

type loginLink struct {
	user state.User
	ends time.Time
}

func (l *loginLinks) add(u state.User, now time.Time) (code string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.all == nil {
		l.all = map[[sha256.Size]byte]loginLink{}
	}
	maps.DeleteFunc(l.all, func(_ [sha256.Size]byte, old loginLink) bool { return now.After(old.ends) })
	code = rand.Text()
	l.all[sha256.Sum256([]byte(code))] = loginLink{u, now.Add(linkLife)}
	return code
}

// use ends a link, and returns its user unless that one's password or role has changed since.
func (l *loginLinks) use(code string, v *state.View, now time.Time) (state.User, bool) {
	l.mu.Lock()
	key := sha256.Sum256([]byte(code))
	link, made := l.all[key]
	delete(l.all, key)
	l.mu.Unlock()
	u, exists := l.user(v, link.user.Name)
	return u, made && exists && now.Before(link.ends) && bytes.Equal(u.Key, link.user.Key)
}

func (s *Handlers) PostLoginLink(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("user")
	u, ok := s.links.user(s.opts.Views.Get(), name)
	if _, remote := handler.PersonOf(r); !ok && !remote && !s.peers.AsOf().Quorum && config.GoodName(name) {
		key, err := s.NewSessionKey(name)
		if err != nil {
			return err
		}
		u, ok = state.User{Name: name, Role: state.Administrator, Key: key}, true
		s.links.setGuest(u)
	}
	if !ok {
		return document.Errorf(document.CodeNotFound, "`skein user list` shows all", "there is no user %q", name)
	}
	dashboard, now := s.peers.Own(document.Selection{}).Page, time.Now()
	if dashboard == "" {
		return document.Errorf(document.CodeConflict, "`skein dashboard` on that node opens it", "%s has no admin port", s.opts.Self)
	}
	// A browser sends no fragment, so the code is in no log.
	return handler.Answer(w, document.LoginLink{User: u.Name, URL: dashboard + "#login=" + s.links.add(u, now), Ends: now.Add(linkLife).UTC()})
}

// logInByLink is postSession for the code of a link.
func (s *Handlers) logInByLink(w http.ResponseWriter, r *http.Request, code string) error {
	u, ok := s.links.use(code, s.opts.Views.Get(), time.Now())
	if !ok {
		err := document.Errorf(document.CodeUnauthorized, "`skein dashboard` prints a new one", "the link was used already, or has expired")
		s.auditStranger(Stranger+AddressOf(r).String(), "log in", err.Error())
		return err
	}
	s.audit(u.Name+"@"+AddressOf(r).String(), "log in", "done")
	return s.begin(w, u)
}
