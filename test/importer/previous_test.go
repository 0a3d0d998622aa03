//go:build e2e

package importer_test

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/standin"
	"github.com/skeinlb/skein/importer/verify"
)

var writeTo = flag.String("import.write", "", "a directory for the imports that test/previous serves")

// Each generated file gives a valid import. With -import.write, the imports and their requests
// become scenarios of the comparison with the previous release.
func TestGeneratedFilesGiveValidImports(t *testing.T) {
	for name, generate := range map[string]func(generator) node{"nginx.conf": generator.nginx, "haproxy.cfg": generator.haproxy} {
		for seed := *firstSeed; seed < *firstSeed+*rounds; seed++ {
			g := generator{rand.New(rand.NewPCG(seed, 0))}
			res := idea{
				files:  []importer.File{{Name: name, Data: []byte(generate(g).String())}},
				beside: []importer.File{{Name: "users", Data: []byte(standin.Htpasswd)}, {Name: site + "/403.http", Data: []byte(errorFile)}},
			}.imported(t)
			if res.Found.HasErrors() {
				t.Fatalf("%s/%d: %v", name, seed, res.Found)
			}
			if *writeTo != "" {
				must(t, writeScenario(filepath.Join(*writeTo, fmt.Sprint(name, "-", seed, ".json")), res, verify.Lines(g.probes())))
			}
		}
	}
}

func writeScenario(path string, res *importer.Result, requests []string) error {
	scenario := struct {
		Files         map[string]string
		Env, Requests []string
	}{Files: map[string]string{}, Requests: requests}
	text := strings.ReplaceAll(string(res.Text), site, "DIR")
	for i, s := range res.Secrets {
		text = strings.ReplaceAll(text, s.Reference(), fmt.Sprintf(`env("SECRET%d")`, i))
		scenario.Env = append(scenario.Env, fmt.Sprintf("SECRET%d=%s", i, s.Value))
	}
	scenario.Files["edge.hcl"] = text
	for _, name := range strings.Fields("index.php login.php admin/index.php css/site.css readme.txt said.html") {
		scenario.Files["site/"+name] = "said " + name
	}
	b, err := json.Marshal(scenario)
	return errors.Join(err, os.WriteFile(path, b, 0o644))
}
