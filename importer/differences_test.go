package importer

import (
	"os"
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer/draft"
)

// A line is reported if it differs after the import, and a similar one that does not is not.
func TestOnlyRealDifferencesAreReported(t *testing.T) {
	const (
		listen = "listen l\nbind :80\nserver a 192.0.2.1:80\n"
		secure = "listen l\nbind :80\ndefault-server ssl sni str(a.test)\nserver a 192.0.2.1:443\nserver b 192.0.2.2:443 verifyhost b.test\n"
		vrrp   = "vrrp_instance v {\ninterface eth0\nvirtual_router_id 5\nvirtual_ipaddress {\n192.0.2.9/24\n}\n"
		login  = "server { listen 80; location / { auth_request /a; proxy_pass http://192.0.2.1; } location = /a { internal; proxy_pass http://sso; } }\n"
		byName = "backend b\nserver s 192.0.2.1:443\nfrontend f\nbind :443\nuse_backend b if { req.ssl_sni -m reg "
	)
	for _, c := range []struct {
		text, line string
		kind       draft.Kind
		reported   bool
	}{
		{secure, "all servers", draft.Decide, true},
		{"global\nssl-server-verify none\n" + secure, "all servers", draft.Decide, false},
		{byName + `'^a\.test$' }`, "use_backend", draft.Changed, false},
		{byName + `'a\.test$' }`, "use_backend", draft.Changed, true},
		{byName + `'^.*a\.test$' }`, "use_backend", draft.Changed, true},
		{byName + `'^a[0-9]' }`, "use_backend", draft.Decide, true},
		{byName + `'^a[0-9]' }`, "use_backend", draft.Changed, false},
		{"global\nssl-default-bind-options ssl-min-ver TLSv1.0\n" + listen, "ssl-min-ver", draft.Changed, true},
		{"global\nssl-default-bind-options ssl-min-ver TLSv1.2\n" + listen, "ssl-min-ver", draft.Changed, false},
		{listen + "server b 192.0.2.2:80 pool-max-conn 0", "server b", draft.Changed, true},
		{listen + "server b 192.0.2.2:80 pool-max-conn 10", "server b", draft.Changed, false},
		{listen + "bind :81 accept-netscaler-cip 5", "bind", draft.Decide, true},
		{listen + "mode http\nserver b 192.0.2.2:80 redir http://b.test", "redir", draft.Decide, true},
		{listen + "mode http\nhttp-response set-header A b if { status x }", "status", draft.Decide, true},
		{listen + "mode http\nhttp-response set-header A %B if { status 200 }", "status", draft.Decide, true},
		{listen + "mode http\nhttp-response set-status 200 reason if { status 404 }", "status", draft.Decide, true},
		{listen + "log stdout local0\noption dontlog-normal\nlisten m\nbind :81\nlog stdout local0\nserver a 192.0.2.1:80", "dontlog", draft.Changed, false},
		{vrrp + "no_accept\n}", "no_accept", draft.Decide, true},
		{vrrp + "}\nglobal_defs {\nenable_traps\n}", "enable_traps", draft.Changed, true},
		{vrrp + "track_script {\nc\n}\n}\nvrrp_script c {\nscript \"killall -0 haproxy\"\n}", "vrrp_script", draft.Decide, true},
		{login + "upstream sso { server 192.0.2.2:4180; }", "", draft.Decide, false},
		{login + "upstream sso { server 192.0.2.2:4180; server 192.0.2.3:4180; }", "sso", draft.Decide, true},
		{"server { listen 80; resolver 192.0.2.53; location / { proxy_pass http://app.internal; } }", "resolver", draft.Dropped, true},
		{"global\nno such-word\n" + listen, "such-word", draft.Changed, true},
		{listen + "stick on src\nstick-table type ip size 5 size 7", "", draft.Decide, false},
	} {
		res, err := alone([]byte(c.text))
		if err != nil {
			t.Fatal(err)
		}
		if got := notesOf(res, c.kind); (got != "" && strings.Contains(got, c.line)) != c.reported {
			t.Errorf("%s\nwant a line %q: %v, got %v", c.text, c.kind, c.reported, res.Notes)
		}
	}
}

func TestLossesThatShowLaterNeedADecision(t *testing.T) {
	const instance = "vrrp_instance v {\nvirtual_router_id 5\nvirtual_ipaddress {\n192.0.2.9/24 dev eth0\n}\ninterface "
	opts := Options{Read: os.ReadFile, Env: os.LookupEnv, Glob: nothing, List: nothing}
	for text, want := range map[string]bool{
		instance + "eth1\n}": true,
		instance + "eth0\n}": false,
	} {
		opts.VRRP = strings.HasPrefix(text, instance)
		res, err := Import([]File{{Name: "original", Data: []byte(text)}}, opts)
		if err != nil {
			t.Fatal(err)
		}
		if got := notesOf(res, draft.Decide); (got != "") != want {
			t.Errorf("%s\nwant a decision: %v, got %q", text, want, got)
		}
	}
}
