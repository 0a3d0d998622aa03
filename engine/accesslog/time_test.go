package accesslog

import (
	"testing"

	"github.com/skeinlb/skein/internal/base/variable"
)

func TestUnixTimeHasMilliseconds(t *testing.T) {
	got := new(form).value(nil, variable.TimeUnix, "", &Entry{Start: 1767366245_007_900_000})
	if want := "1767366245.007"; string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
