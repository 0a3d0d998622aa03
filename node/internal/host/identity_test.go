package host

import (
	"os"
	"os/user"
	"strings"
	"testing"

	"github.com/skeinlb/skein/internal/config"
)

func TestAGroupReplacesThePrimaryGroup(t *testing.T) {
	root, err := user.LookupGroupId("0")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"", "nobody"} {
		plain := config.Program{User: name}
		grouped := config.Program{User: name, Group: root.Name}
		id, err := identityOf(grouped)
		if err != nil || id.credential == nil || id.credential.Gid != 0 || name == "" && int(id.credential.Uid) != os.Geteuid() {
			t.Errorf("user %q: got %+v and %v, want the group 0", name, id.credential, err)
		}
		if Digest(plain) == Digest(grouped) {
			t.Errorf("user %q: the parent cannot tell the program from one without a group", name)
		}
	}
	if _, err := identityOf(config.Program{Group: "no-such-group"}); err == nil || !strings.Contains(err.Error(), "no group no-such-group") {
		t.Errorf("got %v, want the missing group", err)
	}
}
