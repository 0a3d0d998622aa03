package access

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/cmd/skein/internal/session"
)

func TestAPasswordInUTF16WithoutAMarkIsRefused(t *testing.T) {
	s := &session.Session{}
	s.In = strings.NewReader("w\x00o\x00r\x00d\x00s\x00\n\x00")
	c := Commands{Session: s}
	if _, err := c.NewPassword("ann"); err == nil || !strings.Contains(err.Error(), "UTF-16 without a byte-order mark") {
		t.Errorf("got %v, want a refusal", err)
	}
}
