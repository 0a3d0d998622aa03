package parse_test

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

func TestTheSettingsOfChangesAreRead(t *testing.T) {
	for text, want := range map[string]config.ChangeSettings{
		"":               {},
		"strict = true":  {Strict: true},
		"sample = false": {NoSample: true},
	} {
		c, problems := config.Parse("x.hcl", []byte("changes {\n"+text+"\n}\n"))
		if c == nil || c.Changes != want {
			t.Errorf("%q: %v, want %+v", text, problems, want)
		}
	}
	c, problems := config.Parse("x.hcl", []byte("changes {\nstrict = true\nsample = false\n}\n"))
	if c != nil || !strings.Contains(problems.Error(), "needs sampled traffic") {
		t.Errorf("strict without a sample: %v", problems)
	}
}
