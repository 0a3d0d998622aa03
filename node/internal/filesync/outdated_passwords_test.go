package filesync

import (
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/base/plaintext"
	"github.com/skeinlb/skein/state"
)

const newHash = ":$apr1$saltsalt$yAAkm4libquA.ZWLHbSBq/"

// passwords returns a password file. A name with ' has the new hash, and one with ! is locked.
func passwords(users string) string {
	var lines []string
	for user := range strings.FieldsSeq(users) {
		name := strings.TrimRight(user, "'!")
		lines = append(lines, name+map[string]string{"": aHash, "'": newHash, "!": ":!"}[user[len(name):]])
	}
	return strings.Join(lines, "\n")
}

const staffSite = "userlist \"staff\" { users = secret(\"db\") }\nsite \"http://a.test\" {\n servers = \"192.0.2.1:80\"\n auth = \"staff\"\n}\n"

// withPasswordFiles starts both hosts with the users ann and bob.
func withPasswordFiles(t *testing.T, play func(a, b *host)) {
	withHosts(t, func(a, b *host) {
		for _, h := range []*host{a, b} {
			h.writeSecret(passwords("ann bob"))
			h.start()
		}
		a.applyAs(edge, staffSite)
		play(a, b)
	})
}

func (h *host) editUsers(users string) {
	h.writeSecret(passwords(users))
	awaitLooks()
}

func (h *host) wantUsers(users string) {
	h.Helper()
	stored, _ := h.view().Secret("db")
	value, _ := h.follower.opts.Keys.Open(state.SecretPurpose("db"), stored.Value)
	got := plaintext.Logins(value)
	slices.SortFunc(got, func(a, b plaintext.Login) int { return strings.Compare(a.Name, b.Name) })
	if want := plaintext.Logins([]byte(passwords(users))); !slices.Equal(got, want) {
		h.Errorf("got the users %v, want %v", got, want)
	}
}

func TestAnOutdatedPasswordFileChangesOnlyItsEditedLines(t *testing.T) {
	for name, c := range map[string]struct{ first, second, want string }{
		"a removed user stays out":         {"ann", "ann bob carl", "ann carl"},
		"an old password stays invalid":    {"ann bob'", "ann bob carl", "ann bob' carl"},
		"an added user stays":              {"ann bob dora", "ann bob carl", "ann bob carl dora"},
		"a removal is not held up":         {"ann bob' dora", "ann", "ann dora"},
		"a new password admits again":      {"ann", "ann bob'", "ann bob'"},
		"each has removed the other's":     {"ann", "bob", ""},
		"an old lock changes nothing":      {"ann bob old! dora", "ann bob old! carl", "ann bob carl dora"},
		"a lock counts against a new user": {"ann bob dora", "ann bob dora!", "ann bob"},
	} {
		t.Run(name, func(t *testing.T) {
			withPasswordFiles(t, func(a, b *host) {
				a.editUsers(c.first)
				b.crash()
				b.start()
				b.editUsers(c.second)
				b.wantUsers(c.want)
			})
		})
	}
}

func TestTheStatusLeadsFromOutdatedLinesToEqualFiles(t *testing.T) {
	withPasswordFiles(t, func(a, b *host) {
		a.editUsers("ann")
		b.writeSecret(passwords("ann bob carl"))
		if r := b.reload(document.FileApplied); len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0].Hint, "bob") {
			t.Errorf("the reload warns %+v", r.Warnings)
		}
		b.wantAlarm("lines for bob are outdated", "copy lb1:"+a.node.Secrets[0].File+" to lb2:")
		a.wantAlarm("it lacks carl")
		b.editUsers("ann bob carl dora")
		b.wantUsers("ann carl dora")

		b.editUsers("ann")
		b.editUsers("ann carl")
		a.wantAlarm("copy lb2:")
		a.editUsers("ann carl")
		a.wantAlarm()
		b.wantAlarm()
		a.editUsers("ann bob carl")
		a.wantUsers("ann bob carl")
	})
}

func TestAUserThatACommandHasRemovedDoesNotReturnWithAnEdit(t *testing.T) {
	withPasswordFiles(t, func(a, _ *host) {
		_, err := a.api().SetSecret(a.Context(), "db", document.SecretRequest{Value: passwords("ann")})
		a.must(err)
		a.editUsers("ann bob carl")
		a.wantUsers("ann carl")
	})
}

func TestASecretThatOnlyLooksLikeAPasswordFileAppliesWhole(t *testing.T) {
	withHosts(t, func(a, b *host) {
		for _, h := range []*host{a, b} {
			h.writeSecret(passwords("ann bob"))
			h.start()
		}
		a.applyAs(edge, sites(1, 1))
		a.editUsers("ann")
		b.editUsers("ann bob carl")
		b.wantUsers("ann bob carl")
	})
}

func TestTheCorrectionOfARolledBackPasswordFileAppliesWhole(t *testing.T) {
	withPasswordFiles(t, func(a, _ *host) {
		a.editUsers("ann'")
		_, err := a.api().RollBackSecret(a.Context(), "db")
		a.must(err)
		a.editUsers("ann' bob")
		a.wantUsers("ann' bob")
	})
}

func TestARollbackLeavesTheOtherHostsPasswordFileOutdated(t *testing.T) {
	withPasswordFiles(t, func(a, b *host) {
		a.editUsers("ann eve")
		a.editUsers("eve")
		_, err := a.api().RollBackSecret(a.Context(), "db")
		a.must(err)
		b.editUsers("ann bob carl")
		b.wantUsers("ann carl eve")
	})
}

func TestNoHintCopiesAFileThatHasARemovedUser(t *testing.T) {
	withPasswordFiles(t, func(a, b *host) {
		a.editUsers("ann bob dora")
		b.editUsers("ann")
		b.wantAlarm("it lacks dora", "correct those lines as in lb1:")
		a.wantAlarm("lines for bob are outdated")
	})
}
