package rollout

import (
	"testing"

	"github.com/skeinlb/skein/api/document"
)

func TestAChangeWarnsOfAReplicaOnlyWithoutAPrimary(t *testing.T) {
	down := func(name string, seen document.Seen) document.ServerStatus {
		return document.ServerStatus{Backend: "db", Name: name, State: document.ServerDown, Seen: []document.Seen{seen}}
	}
	b := document.BackendStatus{Name: "db", Usable: 1, Servers: []document.ServerStatus{
		down("replica", document.Seen{Why: "it is a standby", Cause: document.CauseOtherRole}),
		down("dead", document.Seen{Why: "refused"}),
	}}
	changed := ChangedServers{`backend "db"`: true}
	if got := changed.DownIn(&b); len(got) != 1 || got[0].Name != "dead" {
		t.Errorf("with a primary: %+v, want only the dead server", got)
	}
	b.Usable = 0
	if got := changed.DownIn(&b); len(got) != 2 {
		t.Errorf("without a primary: %+v, want both servers", got)
	}
}

func TestAChangeDoesNotWarnThatCertbotIsAbsent(t *testing.T) {
	b := document.BackendStatus{Name: "certbot", ForChallenges: true, Servers: []document.ServerStatus{
		{Backend: "certbot", Name: "s", State: document.ServerDown},
	}}
	if got := (ChangedServers{`backend "certbot"`: true}).DownIn(&b); len(got) > 0 {
		t.Errorf("got %+v, want no server", got)
	}
}
