package lost

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

func TestAnAddedServerIsNoDifferenceOfALostConfiguration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conf, _ := config.Parse(configFile, []byte(`site "http://shop.test" { servers = "192.0.2.1:80" }`))
		v := &state.View{}
		v.Revision.Text = conf.Text
		v.ServerEntries = map[state.ServerKey]state.ServerEntry{{Backend: "shop.test", Server: "b"}: {Address: "192.0.2.2:80"}}
		v.Read(conf)
		a := &Archive{Dir: filepath.Join(t.TempDir(), "lost"), Views: new(watch.Value[*state.View])}
		a.Views.Set(v)
		if err := a.Save("lb2", v, []state.Past{{Index: 7}}, func(string) error { return nil }); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go a.Run(ctx)
		synctest.Wait()
		if got := a.Alarms(); len(got) != 1 || strings.Contains(got[0].What, "differs") {
			t.Errorf("got %+v, want one alarm without differences", got)
		}
	})
}
