package nodehcl_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

func TestTheBodyOfAWebhookEscapesItsValues(t *testing.T) {
	const form, plain = `headers = { content-type = "application/x-www-form-urlencoded" }`, `headers = { Content-Type = "text/plain" }`
	for block, want := range map[string]string{
		`body = "{\"content\": \"${kind}: ${text}\"}"`: `{"content": "vip: a \"b\"\n"}`,
		"body = <<-EOT\n  [\"${kind}\"]\n  EOT":        "[\"vip\"]\n",
		`repeat = "1m"`:                                "repeat applies only to incidents",
		`body = "{}"`:                                  "{}",
		form + "\nbody = \"m=${text}\"":                "m=a+%22b%22%0A",
		plain + "\nbody = \"${text}\"":                 "a \"b\"\n",
		`body = "{\"a\": ${text}}"`:                    `"body" is not JSON`,
		`body = "\"${txet}\""`:                         `an event has no value "txet"`,
		`body = "\"${upper(text)}\""`:                  `"body" must be a string`,
	} {
		n, found := config.ParseNode("node.hcl", fmt.Appendf(nil, "name = \"lb1\"\ndata_dir = \"/d\"\nadvertise = \"198.51.100.1\"\nnotify \"n\" {\nurl = \"https://example.com\"\n%s\n}\n", block))
		if n == nil {
			if !strings.Contains(fmt.Sprint(found), want) {
				t.Errorf("%s: %v, want %s", block, found, want)
			}
		} else if got := string(n.Notify[0].Body.Render(map[string]string{"kind": "vip", "text": "a \"b\"\n"})); got != want {
			t.Errorf("%s: got %q, want %q", block, got, want)
		}
	}
}
