package term

import (
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

func TestNamesCannotControlATerminal(t *testing.T) {
	var out strings.Builder
	err := (&Terminal{Out: &out, Output: "name"}).Show(View{Names: func() []string { return []string{"a\x1b[2J\nb"} }})
	if err != nil || out.String() != "a [2J b\n" {
		t.Errorf("got %q, %v", out.String(), err)
	}
}

// JSON leaves some characters as they are that YAML forbids or reads as line ends. Users can put
// them into reasons.
func TestYAMLHasAnyText(t *testing.T) {
	for _, text := range []string{"a\x7fb", "a\u0085b", "a\u009b2J", "a\ufffeb", "a\x1b[2J", "a\nb", "🙂"} {
		var out strings.Builder
		var back map[string]string
		err := (&Terminal{Out: &out}).WriteYAML(map[string]string{"why": text})
		if err == nil {
			err = yaml.Unmarshal([]byte(out.String()), &back)
		}
		if err != nil || back["why"] != text {
			t.Errorf("%q: got %q, %v", text, back["why"], err)
		}
	}
}
