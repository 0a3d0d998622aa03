package revisions_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/internal/kit"
	"github.com/skeinlb/skein/config"
)

func TestTheRefusalToRemoveASecretNamesTheFileThatUsesIt(t *testing.T) {
	text, err := config.JoinFiles([]config.File{{Name: "b.hcl", Text: []byte(`backend "db" {
  server "s" { address = "192.0.2.1:6379" }
  check "redis" { password = secret("key") }
}
`)}})
	if err != nil {
		t.Fatal(err)
	}
	c := apitest.New(t, "lb1")
	setKeys(t, c, "value")
	c.Must(t, kit.SetConfig(t, c, string(text)))
	if _, got := kit.Call(api.New(c.Nodes["lb1"].Options()), "DELETE /v1/secrets/key", ""); !strings.Contains(got, "b.hcl") {
		t.Error(got)
	}
}

func TestANewValueIsRefusedOnlyIfTheEngineTakesThePresentOne(t *testing.T) {
	for present, accepted := range map[string]bool{"good": false, "bad one": true} {
		c := apitest.New(t, "lb1")
		setKeys(t, c, present)
		c.Must(t, kit.SetConfig(t, c, `backend "db" {
  server "s" { address = "192.0.2.1:6379" }
  check "redis" { password = secret("key") }
}
`))
		opts, checks := c.Nodes["lb1"].Options(), 0
		opts.Check = func(*config.Config) error { // The new value comes first, and then the present one.
			if checks++; checks == 1 || present != "good" {
				return errors.New("the engine refuses it")
			}
			return nil
		}
		if code, got := kit.Call(api.New(opts), "PUT /v1/secrets/key", `{"value":"bad two"}`); (code == 200) != accepted {
			t.Errorf("after %q: got %d %s", present, code, got)
		}
	}
}
