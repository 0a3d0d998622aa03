package importer

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer/draft"
)

// Later versions of the programs have words that no reader knows. Each text has a place for one.
func TestAnUnknownWordIsNeverPassedOverInSilence(t *testing.T) {
	const listen = "listen l\nmode http\nbind :80\nserver a 192.0.2.1:80 cookie a\n"
	const pass = "proxy_pass http://192.0.2.1;"
	instance := func(lines string) string { return fmt.Sprintf(inInstance, lines) }
	service := func(inService, inServer, inCheck string) string {
		return "virtual_server 192.0.2.9 80 {\n" + inService + "\nreal_server 192.0.2.1 80 {\n" + inServer + "\nTCP_CHECK {\n" + inCheck + "\n}\n}\n}\n"
	}
	for _, text := range []string{
		"global\nWORD\n" + listen, "defaults\nWORD\n" + listen, listen + "WORD", listen + "option WORD", listen + "timeout WORD 1s",
		listen + "bind :81 WORD", listen + "server b 192.0.2.2:80 WORD", listen + "default-server WORD\nserver b 192.0.2.2:80",
		listen + "cookie S insert WORD", listen + "stick-table type ip size 1k WORD\nstick on src", listen + "balance WORD",
		listen + "http-request WORD", listen + "http-response WORD a b", listen + "tcp-request content WORD", listen + "compression WORD",
		listen + "stats enable\nstats WORD", listen + "http-check WORD", listen + "option forwardfor WORD",
		listen + "http-request redirect location /a WORD", listen + "http-request return status 200 WORD",
		listen + "retry-on WORD",

		"WORD;\nhttp { server { listen 80; return 204; } }", "events { WORD; }\nhttp { server { listen 80; return 204; } }",
		"http {\nWORD;\nserver { listen 80; return 204; } }", "server { listen 80; WORD; return 204; }", "server { listen 80 WORD; return 204; }",
		"server { listen 80; location / { WORD; " + pass + " } }", "server { listen 80; location / { if ($arg_a) { WORD; } " + pass + " } }",
		"server { listen 80; location / { limit_except GET { WORD; } " + pass + " } }",
		"upstream u { server 192.0.2.1; server 192.0.2.2; }\nserver { listen 80; location / { proxy_next_upstream error WORD; proxy_pass http://u; } }",
		"upstream u { server 192.0.2.1; WORD; }\nserver { listen 80; location / { proxy_pass http://u; } }",
		"upstream u { server 192.0.2.1 WORD; }\nserver { listen 80; location / { proxy_pass http://u; } }",
		"stream {\nserver { listen 80; WORD; proxy_pass 192.0.2.1:80; }\n}",

		instance("WORD"), "WORD\n" + instance(""), "global_defs {\nWORD\n}\n" + instance(""),
		"vrrp_script c {\nscript /bin/true\nWORD\n}\n" + instance("track_script {\nc\n}"),
		"vrrp_sync_group g {\ngroup {\nv\n}\nWORD\n}\n" + instance(""),
		service("WORD", "", ""), service("", "WORD", ""), service("", "", "WORD"),
	} {
		const word = "frobnicate"
		res := importBeside(t, nil, strings.Replace(text, "WORD", word, 1))
		if !slices.ContainsFunc(res.Notes, func(n draft.Note) bool {
			isRoutine := n.Why == draft.ProxyInFront.Why
			return n.Kind != draft.Dropped && !isRoutine && strings.Contains(n.What+n.Why, word)
		}) {
			t.Errorf("the report says nothing about the word in %q", text)
		}
	}
}
