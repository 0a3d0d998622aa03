package service

import (
	"testing"
)

func TestASwitchKeepsOtherVariables(t *testing.T) {
	got := withUser([]byte("SKEIN_USER=skein\nGOGC=50\nSKEIN_USER_FALLBACK=root"), "root")
	if want := "SKEIN_USER=root\nGOGC=50\n"; string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
