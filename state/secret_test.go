package state

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/limits"
)

// Whoever is shown a view sees that there is a secret, and nothing of its value, not even sealed.
func TestAViewShowsNoSecret(t *testing.T) {
	l := newLog(t)
	l.must(foundCmd(), PutSecret{Name: "db", Value: []byte("sealed value"), By: "ann", At: testTime})
	b, err := l.Views().Get().MarshalJSON()
	if err != nil || !bytes.Contains(b, []byte(`"Name":"db"`)) || bytes.Contains(b, []byte(`"Value"`)) {
		t.Errorf("%s, %v", b, err)
	}
	if s, ok := l.Views().Get().Secret("db"); !ok || string(s.Value) != "sealed value" {
		t.Errorf("the view itself has %+v", s)
	}
}

// Older versions refuse a secret above 64 KiB, so the log must not take one below level 13.
func TestALargeSecretNeedsLevel13(t *testing.T) {
	l, found := newLog(t), foundCmd()
	found.Level = largeSecretLevel - 1
	put := func(size int) PutSecret { return PutSecret{Name: "htpasswd", Value: make([]byte, size), At: testTime} }
	l.must(found, put(smallSecret))
	if l.do(put(smallSecret+1)).Err() == nil {
		t.Error("level 12 has taken a large secret")
	}
	l.must(Raise{To: largeSecretLevel, Members: []string{"lb1"}}, put(smallSecret+1), put(MaxSecret+sealOverhead))
	if l.do(put(MaxSecret+sealOverhead+1)).Err() == nil {
		t.Error("a secret above the limit was taken")
	}
}

// usersFromSecret stores a password file of so many users, and returns the filled configuration.
func usersFromSecret(t *testing.T, users int) (*config.Config, error) {
	t.Helper()
	const bcrypt = "$2y$10$aaaaaaaaaaaaaaaaaaaaaeaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
	var file []byte
	for i := range users {
		file = fmt.Appendf(file, "first.last%d@staff.example.com:%s\n", i, bcrypt)
	}
	l, found := newLog(t), foundCmd()
	found.Level = Level
	l.must(found, PutSecret{Name: "htpasswd", Value: file, At: testTime})
	c, problems := config.Parse("edge.hcl", []byte(`userlist "staff" { users = secret("htpasswd") }`))
	if c == nil {
		t.Fatal(problems)
	}
	return l.Views().Get().Fill(c, func(_ string, sealed []byte) ([]byte, error) { return sealed, nil })
}

func TestASecretHoldsAFullUserlist(t *testing.T) {
	c, err := usersFromSecret(t, limits.UserlistUsers)
	if err != nil {
		t.Fatal(err)
	}
	if got := len(c.Userlists[0].Users); got != limits.UserlistUsers {
		t.Errorf("got %d users, want %d", got, limits.UserlistUsers)
	}
}

func TestASecretWithTooManyUsersIsRefusedWithTheLimit(t *testing.T) {
	_, err := usersFromSecret(t, limits.UserlistUsers+1)
	if want := "10001 users, more than 10000"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
