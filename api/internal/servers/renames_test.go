package servers_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/sticky"
)

const plainLabel, wwwLabel = "http://shop.test", "http://www.shop.test, http://shop.test"

func stickySite(label, kind string) string {
	return fmt.Sprintf("site %q {\n servers = [\"192.0.2.1:80\", \"192.0.2.2:80\"]\n sticky %s\n}\n", label, kind)
}

func (r release) plan(text string) (p *document.Plan, notes string) {
	r.Helper()
	p, err := r.api.Plan(r.Context(), document.PlanRequest{Text: text})
	r.must(nil, err)
	return p, strings.Join(append(p.Notes, p.Undo...), "; ")
}

func TestAPlanSaysWhatARenameKeeps(t *testing.T) {
	const cookie = `"cookie" {}`
	c := apitest.New(t, "lb1", "lb2")
	r := release{t, c, c.Client(t, "lb1")}
	r.apply("edge.hcl", stickySite(plainLabel, cookie))
	_, err := r.api.AddServer(t.Context(), "shop.test", "extra", document.NewServer{Address: "192.0.2.3:80"})
	r.must(nil, err)
	p, notes := r.plan(stickySite(wwwLabel, cookie))
	if len(p.Runtime)+len(p.Undo) > 0 || !strings.Contains(notes, "renamed") || strings.Contains(notes, "cookies") {
		t.Errorf("got the runtime changes %v, and the notes %q", p.Runtime, notes)
	}
	r.apply("edge.hcl", stickySite(wwwLabel, cookie))
	if _, notes := r.plan(stickySite(plainLabel, cookie)); !strings.Contains(notes, "cookies that were set under the name www.shop.test become invalid") {
		t.Errorf("got the notes %q for the deletion of the first host", notes)
	}
}

// levels raises the level of a cluster, unless there is an obstacle.
type levels struct {
	release
	obstacle string
}

func (l levels) Obstacle(int) string { return l.obstacle }

func (l levels) Raise(_ context.Context, level int) error {
	l.Must(l.T, state.Raise{To: level, Members: []string{"lb1", "lb2"}})
	return nil
}

func TestARenamedTableNeedsALevelAndRefusesNothing(t *testing.T) {
	const table = `"table" { key = client }`
	for obstacle, want := range map[string]struct{ note, table string }{
		"":                {"raises the cluster's level", "shop.test"},
		"lb2 runs 0.12.0": {"starts empty", "www.shop.test"},
	} {
		c := apitest.NewAt(t, state.RenamedTableLevel-1, "lb1", "lb2")
		r := release{T: t, Cluster: c}
		r.api = c.ClientWith(t, "lb1", func(o *api.Options) { o.Levels = levels{r, obstacle} })
		r.apply("edge.hcl", stickySite(plainLabel, table))
		_, notes := r.plan(stickySite(wwwLabel, table))
		r.apply("edge.hcl", stickySite(wwwLabel, table))
		if got := r.view().Scope.Tables[0].ID; got != sticky.ID(want.table) || !strings.Contains(notes, want.note) {
			t.Errorf("obstacle %q: got the table %x and the notes %q, want %+v", obstacle, got, notes, want)
		}
	}
}
