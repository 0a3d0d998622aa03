package servers_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

const guarded = everyChange + `
userlist "staff" { users = { ann = "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=", bob = "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=" } }
jwt "api" {
  issuer   = "https://id.test"
  audience = ["shop"]
  jwks_url = "https://id.test/keys"
  algorithms = ["RS256"]
}
limit "requests" { rate = "100/s" }
list "office" { cidrs = ["203.0.113.1", "203.0.113.2"] }
list "abusers" { cidrs = ["198.51.100.1"] }
site "http://wiki.test" {
  servers = "192.0.2.1:80"
  auth    = "staff"
  limit   = "requests"
  rule "/admin/*" { allow = "office" }
}
site "http://api.test" {
  servers = "192.0.2.2:80"
  auth    = "api"
}
site "http://shop.test" {
  servers = "192.0.2.3:80"
  deny    = "abusers"
}
`

func newGuarded(t *testing.T) release {
	c := apitest.New(t, "lb1", "lb2")
	r := release{t, c, c.Client(t, "lb1")}
	r.apply("edge.hcl", guarded)
	return r
}

// edit applies guarded with one replacement, and returns the notes of the revision.
func (r release) edit(old, with string) (notes string, err error) {
	if !strings.Contains(guarded, old) {
		r.Fatalf("the text lacks %q", old)
	}
	req := document.ApplyRequest{Text: strings.Replace(guarded, old, with, 1), BasedOn: new(r.view().Revision.Number)}
	err = r.api.Apply(r.Context(), req, func(e document.ApplyEvent) {
		if e.Committed != nil {
			notes = e.Committed.Notes
		}
	})
	return notes, err
}

func TestARevisionThatShutsSomebodyOutHasNoStandingWatch(t *testing.T) {
	const shop = `servers = "192.0.2.3:80"`
	for name, c := range map[string]struct{ old, with, why string }{
		"a deleted user":          {`bob =`, `carl =`, `userlist "staff"`},
		"a new password":          {`bob = "{SHA}W6`, `bob = "{SHA}X6`, `userlist "staff"`},
		"a removed address":       {`, "203.0.113.2"`, ``, "access rule of"},
		"a denied address":        {`"198.51.100.1"`, `"198.51.100.1", "198.51.100.2"`, "access rule of"},
		"a new login":             {shop, shop + "\nauth = \"staff\"", "access rule of"},
		"a required claim":        {`audience =`, "require = { org = \"a\" }\naudience =", `jwt "api"`},
		"a lower rate":            {`100/s`, `100/m`, `limit "requests"`},
		"a limit for another":     {shop, shop + "\nlimit = \"requests\"", `limit "requests"`},
		"a rule with a limit":     {`rule "/admin/*"`, "rule \"/login\" { limit = \"requests\" }\nrule \"/admin/*\"", `limit "requests"`},
		"a rename with a limit":   {"\"http://shop.test\" {", "\"http://www.shop.test, http://shop.test\" {\nlimit = \"requests\"", `limit "requests"`},
		"an added user":           {`bob =`, `carl = "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=", bob =`, ""},
		"an added address":        {`"203.0.113.2"`, `"203.0.113.2", "203.0.113.3"`, ""},
		"a removed rule":          {`rule "/admin/*" { allow = "office" }`, ``, ""},
		"a further audience":      {`["shop"]`, `["shop", "app"]`, ""},
		"a higher rate":           {`100/s`, `200/s`, ""},
		"a wrong port":            {`192.0.2.1:80`, `192.0.2.1:81`, ""},
		"a mistyped host":         {`shop.test`, `shpo.test`, ""},
		"a rename":                {`"http://wiki.test"`, `"http://www.wiki.test, http://wiki.test"`, ""},
		"a new site with a login": {`site "http://api`, "site \"http://new.test\" {\n" + shop + "\nauth = \"staff\"\nlimit = \"requests\"\n}\nsite \"http://api", ""},
	} {
		r := newGuarded(t)
		notes, err := r.edit(c.old, c.with)
		watched := r.view().Unconfirmed != nil
		if err != nil || watched != (c.why == "") || !watched && (!strings.Contains(notes, "not watched") || !strings.Contains(notes, c.why)) {
			t.Errorf("%s: watched is %v, with the notes %q and %v; want %q", name, watched, notes, err, c.why)
		}
	}
}

func TestShuttingOutConfirmsAStandingWatchButNoOther(t *testing.T) {
	r := newGuarded(t)
	r.apply("edge.hcl", guarded+"# watched\n")
	if _, err := r.edit(`bob =`, `carl =`); err != nil || r.view().Unconfirmed != nil {
		t.Errorf("got %v and the trial %+v, want neither", err, r.view().Unconfirmed)
	}
	r.applyWatched(guarded, time.Minute)
	_, err := r.edit(`bob =`, `dora =`)
	if e, is := errors.AsType[*document.Error](err); !is || e.Code != document.CodeOutage {
		t.Errorf("got %v during --watch, want the demand for --yes", err)
	}
}

func TestTheEndOfAnEntryLetsNobodyInWhomACommandHasShutOut(t *testing.T) {
	for _, c := range []struct {
		list, network, first, timed string
		refused, lasts              bool // The first entry lasts.
	}{
		{"office", "203.0.113.2", "remove", "add", true, true},
		{"office", "203.0.113.2", "remove", "remove", false, true},
		{"office", "203.0.113.9", "add", "remove", false, false},
		{"office", "203.0.113.9", "add", "add", false, false},
		{"office", "203.0.113.9", "remove", "add", false, false},
		{"abusers", "198.51.100.9", "add", "add", false, true},
		{"abusers", "198.51.100.9", "add", "remove", true, true},
		{"abusers", "198.51.100.1", "remove", "add", false, false},
	} {
		r := newGuarded(t)
		set := func(verb string, seconds int64) error {
			req := document.ListRequest{Add: []string{c.network}, ExpiresSeconds: seconds}
			if verb == "remove" {
				req.Add, req.Remove = nil, req.Add
			}
			_, err := r.api.SetList(t.Context(), c.list, req)
			return err
		}
		r.must(nil, set(c.first, 0))
		if err := set(c.timed, 3600); (err != nil) != c.refused || err != nil && !strings.Contains(err.Error(), "would undo that") {
			t.Errorf("%+v: got %v", c, err)
		}
		if got := r.view().Lists[c.list][0]; got.Until.IsZero() != c.lasts {
			t.Errorf("%+v: got the entry %+v", c, got)
		}
	}
}

func TestAShorterEntryCountsUnlessItsListOnlyShutsOut(t *testing.T) {
	for use, refused := range map[string]bool{
		"rule \"partners\" {\nwhen = in_list(client, \"office\")\nlimit = \"requests\"\n}": false,
		`deny = "office"`: true, // One site admits the list and one refuses it, so the user has to decide.
	} {
		r := newGuarded(t)
		r.apply("edge.hcl", guarded+"site \"http://new.test\" {\nservers = \"192.0.2.4:80\"\n"+use+"\n}\n")
		add := func(seconds int64) error {
			_, err := r.api.SetList(t.Context(), "office", document.ListRequest{Add: []string{"203.0.113.9"}, ExpiresSeconds: seconds})
			return err
		}
		r.must(nil, add(7200))
		err := add(60)
		if left := time.Until(r.view().Lists["office"][0].Until); (err != nil) != refused || (left > time.Hour) != refused {
			t.Errorf("%s: got %v, and the entry lasts %v", use, err, left)
		}
	}
}

func TestAListThatOnlyChoosesLimitsTakesEveryBatch(t *testing.T) {
	r := newGuarded(t)
	r.apply("edge.hcl", guarded+`list "slow" { cidrs = ["203.0.113.7"] }
limit "hard" { rate = "1/s" }
site "http://new.test" {
  servers = "192.0.2.4:80"
  rule "slow" {
    when  = in_list(client, "slow")
    limit = "hard"
  }
  rule "others" {
    when  = !in_list(client, "slow")
    limit = "requests"
  }
}
`)
	for _, req := range []document.ListRequest{
		{Add: []string{"203.0.113.8"}, ExpiresSeconds: 7200},
		{Add: []string{"203.0.113.8", "203.0.113.9"}, ExpiresSeconds: 60},
	} {
		_, err := r.api.SetList(t.Context(), "slow", req)
		r.must(nil, err)
	}
	if got := r.view().Lists["slow"]; len(got) != 2 {
		t.Errorf("got the entries %+v, want two", got)
	}
}

func TestOfTwoBansTheLaterEndCounts(t *testing.T) {
	r := newGuarded(t)
	ban := func(seconds int64, networks ...string) {
		_, err := r.api.SetBans(t.Context(), document.BanRequest{Add: networks, ExpiresSeconds: seconds})
		r.must(nil, err)
	}
	ban(0, "198.51.100.1")
	ban(7200, "198.51.100.2")
	ban(60, "198.51.100.3")
	ban(3600, "198.51.100.1")
	ban(3600, "198.51.100.1", "198.51.100.2", "198.51.100.3", "198.51.100.4")
	var got []string
	for _, e := range r.view().Lists[config.Bans] {
		got = append(got, max(time.Until(e.Until), 0).Round(time.Minute).String())
	}
	if want := "[0s 2h0m0s 1h0m0s 1h0m0s]"; fmt.Sprint(got) != want {
		t.Errorf("the bans last %v, want %s", got, want)
	}
}

func TestAKeptRevisionReportsWhetherItWasJudged(t *testing.T) {
	r := newRelease(t)
	wantNotJudged := func(want bool) {
		t.Helper()
		w, err := r.api.WatchOf(t.Context(), r.view().Revision.Number)
		if err != nil || w.Trial.State != document.TrialKept || w.Trial.NotJudged != want {
			t.Errorf("got %+v and %v, want %v", w.Trial, err, want)
		}
	}
	wantNotJudged(false) // The first revision has no way back.
	r.apply("edge.hcl", withMaxBody("2MiB"))
	wantNotJudged(true)
	r.apply("revision 1", shop)
	wantNotJudged(false)
	for why, want := range map[string]bool{document.NotJudgedPrefix + "only 0 requests": true, "no increase in errors": false} {
		r.applyWatched(withMaxBody(fmt.Sprint(len(why), "MiB")), time.Minute)
		confirm := state.Annotated{Command: state.Confirm{Revision: r.view().Revision.Number, By: "node lb1"}, Why: why}
		_, _, err := r.Nodes["lb1"].Propose(t.Context(), state.Encode(confirm))
		r.must(nil, err)
		wantNotJudged(want)
	}
}
