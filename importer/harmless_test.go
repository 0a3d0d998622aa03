package importer

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer/draft"
)

// Each of these files has a place for further words.
const (
	inGlobal   = "global\n%s\nlisten l\nmode http\nbind :443 ssl crt a.pem\nserver a \"${HOST-192.0.2.1}:80\"\n"
	inProxy    = "listen l\nmode http\nbind :80\nserver a 192.0.2.1:80\n%s\n"
	inBind     = "listen l\nmode http\nserver a 192.0.2.1:80\nbind :443 ssl crt a.pem %s\n"
	inServer   = "listen l\nbind :80\nserver a 192.0.2.1:80 check %s\n"
	inNginx    = "server { listen 80; %s; root /srv; location /a { proxy_pass http://192.0.2.1; } }\n"
	inInstance = "vrrp_instance v {\ninterface eth0\nvirtual_router_id 5\nvirtual_ipaddress {\n192.0.2.9/24\n}\nauthentication {\nauth_pass hush\n}\n%s\n}\n"
	inService  = "virtual_server 192.0.2.9 80 {\n%s\nreal_server 192.0.2.1 80 {\n}\n}\n"
)

var (
	inGlobalDefs = "global_defs {\n%s\n}\n" + fmt.Sprintf(inInstance, "")
	inProcess    = "vrrp_track_process p {\nprocess app\n%s\n}\n" + fmt.Sprintf(inInstance, "track_process {\np\n}")
)

// importWith returns the new file and the visible part of the report, with single spaces.
func importWith(t *testing.T, file, words string) string {
	t.Helper()
	res, err := Import([]File{{Name: "original", Data: fmt.Appendf(nil, file, words)}}, Options{
		Env:  func(string) (string, bool) { return "", false },
		Read: func(string) ([]byte, error) { return nil, os.ErrNotExist },
		Glob: nothing, List: nothing, VRRP: strings.Contains(file, "vrrp_instance"),
	})
	if err != nil {
		t.Fatal(err)
	}
	text := string(res.Text)
	for _, n := range res.Notes {
		if n.Kind != draft.Dropped && !isOnEveryProxy(n) {
			text += fmt.Sprintf(" %s: %s", n.Kind, n.Why)
		}
	}
	return strings.Join(strings.Fields(text), " ")
}

// isOnEveryProxy reports whether n is one of the notes that every HTTP frontend with servers has.
func isOnEveryProxy(n draft.Note) bool {
	return strings.Contains(n.Why, "min_rate") || n.Why == draft.ProxyInFront.Why
}

// contrast has words whose import contains want, and similar ones whose import does not.
type contrast struct{ file, words, similar, want string }

func testContrasts(t *testing.T, all []contrast) {
	t.Helper()
	for _, c := range all {
		if got := importWith(t, c.file, c.words); !strings.Contains(got, c.want) {
			t.Errorf("%q: want %q in\n%s", c.words, c.want, got)
		}
		if got := importWith(t, c.file, c.similar); strings.Contains(got, c.want) {
			t.Errorf("%q: want no %q in\n%s", c.similar, c.want, got)
		}
	}
}

func TestLinesSeeTheVariablesThatEarlierLinesSet(t *testing.T) {
	const set, other = "setenv HOST 192.0.2.7\n", "setenv HOST 192.0.2.8\n"
	testContrasts(t, []contrast{
		{inGlobal, set, "setenv OTHER 192.0.2.7", "192.0.2.7:80"},
		{inGlobal, "pre" + set, other + "pre" + set, "192.0.2.7:80"},
		{inGlobal, other + set + "unsetenv A", set + "unsetenv A HOST", "192.0.2.7:80"},
		{inGlobal, set + "resetenv A HOST", set + "resetenv A", "192.0.2.7:80"},
		{inGlobal, ".if 1\n" + set + ".else\n" + other + ".endif", ".if 1\n" + set + ".else\n.endif\n" + other, "192.0.2.7:80"},
	})
}

func TestOptionsThatLookLikeTuningAreConverted(t *testing.T) {
	testContrasts(t, []contrast{
		{inGlobal, "ssl-default-bind-options force-tlsv13 strict-sni", "ssl-default-bind-options force-tlsv13", "strict_names = true"},
		{"global\nssl-default-bind-options strict-sni\n" + inBind, "", "no-strict-sni", "strict_names = true"},
		{inBind, "no-alpn", "alpn h2", "http2 = false"},
		{inNginx, "brotli_static on; zstd_static on", "brotli_static off", "precompressed = true"},
		{inService, "persistence_timeout", "persistence_timeout 50", "ttl = \"360s\""},
		{inGlobalDefs, "", "vrrp_strict", "password ="},
		{"global_defs {\nvrrp_strict\n}\n" + inInstance, "strict_mode off", "strict_mode", "password ="},
	})
}

func TestOptionsThatLookLikeTuningAreReported(t *testing.T) {
	testContrasts(t, []contrast{
		{inGlobal, "ssl-default-bind-options force-tlsv13 no-tls-tickets", "ssl-default-bind-options no-sslv3", "session tickets"},
		{inGlobal, "ssl-default-bind-ciphers ECDHE-RSA-AES128-SHA", "ssl-default-bind-ciphers ECDHE-RSA-AES128-GCM-SHA256", "older ciphers"},
		{inGlobal, "external-check preserve-env", "external-check", "environment"},
		{inGlobal, "hard-stop-after 1m", "daemon", "a reload ends no"},
		{inGlobal, "resolvers r\nhold nx 1h", "resolvers r\nhold valid 1s", "name is gone"},
		{inGlobal, "resolvers r\nparse-resolv-conf\nnameserver a 192.0.2.53:53", "resolvers r\nparse-resolv-conf", "asks only"},
		{inBind, "ciphers HIGH:AES128-GCM-SHA256", "ciphers HIGH:!DES-CBC3-SHA:-RC4-MD5", "older ciphers"},
		{inBind, "ssl-max-ver TLSv1.2", "ssl-max-ver TLSv1.3", "also admits"},
		{inBind, "tcp-md5sig hush", "tfo", "decide: skein has no TCP MD5"},
		{inProxy, "timeout client-fin 1s", "timeout client 1s", "half-closed"},
		{inProxy, "option independent-streams", "option tcpka", "changed:"},
		{inProxy, "compression algo gzip\ncompression offload", "compression algo gzip", "stay compressed"},
		{inProxy, "hash-preserve-affinity maxconn", "hash-preserve-affinity always", "changed:"},
		{inServer, "max-reuse 100", "max-reuse -1", "does not limit"},
		{inServer, "fastinter 100", "inter 100", "a quarter"},
		{inServer, "ssl ciphers DEFAULT@SECLEVEL=0", "ssl ciphers DEFAULT", "older ones"},
		{inNginx, "ssl_ciphers RSA+AES", "ssl_ciphers HIGH:!aNULL:!MD5", "older ciphers"},
		{inNginx, "ssl_session_tickets off", "ssl_session_tickets on", "session tickets"},
		{inNginx, "error_log syslog:server=192.0.2.5", "error_log stderr", "journal"},
		{inNginx, "proxy_buffer_size 65k", "proxy_buffer_size 64k", "64 KiB"},
		{inNginx, "client_header_buffer_size 33k", "client_header_buffer_size 32k", "32 KiB"},
		{inNginx, "client_body_temp_path /spool", "client_body_temp_path /tmp/a", "large bodies"},
		{inNginx, "gzip_disable Java", "gzip_disable msie6", "every client"},
		{inNginx, "server_tokens shop", "server_tokens off", "Server header"},
		{inGlobalDefs, "a_later_keyword", "checker_no_swap", "no such option"},
		{inGlobalDefs, "vrrp_garp_interval 0.5", "vrrp_garp_interval 0", "this pause"},
		{inGlobalDefs, "smtp_helo_name a.test", "lvs_sync_daemon eth0 v", "no such option"},
		{inInstance, "track_src_ip", "state MASTER", "no such option"},
		{inInstance, "strict_mode", "strict_mode no", "changed: in strict mode"},
		{inInstance, "garp_master_refresh 29", "garp_master_refresh 30", "every 30 s"},
		{inInstance, "garp_master_refresh 1", "garp_master_refresh 0", "every 30 s"},
		{inInstance, "vrf blue", "", "decide:"},
		{inInstance, "notify_stop /a\nnotify_stop /b", "notify_stop /b", "runs only the first"},
		{inInstance, "virtual_ipaddress {\n192.0.2.9 label eth0:1\n}", "", "`label`"},
		{inService, "persistence_granularity 255.255.255.0", "persistence_granularity 255.255.255.255", "its network"},
		{inService, "hysteresis 2", "quorum 1", "no such option"},
		{inProcess, "process java -jar a.jar", "process java", "only the name"},
		{inProcess, "delay 5", "quorum 2", "only the name"},
		{inProcess, "weight 5 reverse", "weight 5", "decide: with `reverse`"},
	})
}
