package parse_test

import (
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/config/internal/settings"
	"github.com/skeinlb/skein/config/internal/syntax"
	model "github.com/skeinlb/skein/internal/config"
)

func TestARowRecordsItsLevelOnlyIfItsWordIsWritten(t *testing.T) {
	src := syntax.NewSource("edge.hcl", []byte("vip {\nused = 1\n}\n"))
	table := settings.Table[config.VIP]{{Word: "unused", Level: 11}, {Word: "used", Level: 10}}
	table.Read(src.Read(src.Parse().Blocks[0], "vip"), &config.VIP{})
	if want := (model.LevelledWord{What: "used", Level: 10}); len(src.Levelled) != 1 || src.Levelled[0] != want {
		t.Errorf("got %v, want only %v", src.Levelled, want)
	}
}
