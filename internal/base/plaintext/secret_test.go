package plaintext

import (
	"fmt"
	"strings"
	"testing"
)

func TestABadLineOfAPasswordFileCostsOnlyThatLine(t *testing.T) {
	for _, c := range []struct{ file, users, warning string }{
		{"ann:H\nbob:!H", "[ann]", ""},
		{"ann:H\nbob:*", "[ann]", ""},
		{"bob:!H", "[]", ""},
		{"bob:H\nann:H\nbob:!", "[ann]", ""},
		{"ann:H:Ann Example", "[ann]", ""},
		{"ann:H\nann:H", "[ann]", "line 2 repeats a name"},
		{"ann:H\n\ncy:abzlUXK5ed5rs", "[ann]", "line 3 has no usable hash"},
		{"ann:abzlUXK5ed5rs\nann:H\ncy:H", "[cy]", "line 1 has no usable hash"},
		{"the staff\nann:H", "[ann]", "line 1 is not a name with a hash"},
		{":H\nann:H", "[ann]", "line 1 is not a name with a hash"},
	} {
		value, dropped, err := Secret([]byte(strings.ReplaceAll(c.file, "H", "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=")))
		warning := ""
		if len(dropped) > 0 {
			warning, _ = dropped[0].Warning()
		}
		warned := strings.HasPrefix(warning, c.warning) && (warning == "") == (c.warning == "")
		if got := fmt.Sprint(Users(value)); err != nil || got != c.users || !warned {
			t.Errorf("%q: got %s, %q, %v; want %s, %q", c.file, got, warning, err, c.users, c.warning)
		}
		if strings.Contains(string(value)+warning, "abzl") || strings.Contains(string(value), "!") {
			t.Errorf("%q: %q or %q keeps the bad line", c.file, value, warning)
		}
	}
}

func TestAnotherSecretWithAColonStaysAsItIs(t *testing.T) {
	for _, text := range []string{"404: Not Found", "admin:!secret", "admin:*secret:x", "user:", "k7:!#Zp2", "k7:*:Zp2", "k7:!", "k7:*"} {
		if value, dropped, err := Secret([]byte(text)); string(value) != text || dropped != nil || err != nil {
			t.Errorf("%q: got %q, %v, %v", text, value, dropped, err)
		}
	}
}
