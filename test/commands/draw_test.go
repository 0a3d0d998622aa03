//go:build e2e

package commands_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
)

func (a *agent) one(choices ...string) string { return choices[a.random.IntN(len(choices))] }
func (a *agent) oneIn(n int) bool             { return a.random.IntN(n) == 0 }

var (
	mapKeys = []string{"a.test", "b.test", "c.test"}
	clients = []string{"198.51.100.7", "198.51.100.8", "203.0.113.9"}
)

// backendKinds have what only some uses of a backend can follow. No route of the text uses them.
var backendKinds = []string{
	"", "http2 = true", "http2 = true", "tls { verify = false }", `proxy_protocol = "v2"`, "buffer_requests = true", "buffer_responses = true",
	"reuse_connections = false", `sticky "cookie" {}`, `sticky "table" { key = header["X-A"] }`, `balance = "hash";hash { key = uri }`,
	`fastcgi { scripts = false };timeouts { response = "20ms" }`, "abort_on_close = true", "outlier {}", "max_requests = 1", "circuit_breaker {}",
}

// drawConfiguration keeps its names, so that commands and runtime entries meet other settings.
func (a *agent) drawConfiguration() string {
	text := a.one("", "", "defaults { buffer_requests = true };", "defaults { reuse_connections = false };")
	for i, name := range []string{"x", "y"} {
		text += fmt.Sprintf(`backend %q {;server "s" { address = "127.0.0.1:%d" };%s;};`, name, 9004+i, a.one(backendKinds...))
	}
	text += `backend "z" {;` + a.one(`files { root = "DIR" }`, `files {;root = "DIR";try_files = ["/${host}${path}"];}`, `server "s" { address = "127.0.0.1:9006" }`) + `;}
backend "plain" {;server "s" { address = "127.0.0.1:9003" };}
backend "canary" {;server "s" { address = "127.0.0.1:9006" };}
backend "shop" {;server "s1" { address = "127.0.0.1:9001" };server "s2" { address = "127.0.0.1:9002" };}
list "office" { cidrs = ["` + a.one("198.51.100.0/24", "198.51.100.0/24", "192.0.2.1") + `"] }
map "hosts" { entries = { "a.test" = "plain" } }
map "names" { key = sni }
frontend "tls" {;bind = "127.0.0.1";tcp = 8443;route "names" {;sni = "*";backend = map("names");};}
frontend "web" {;bind = "127.0.0.1";http = 80;https = 443;certificates = ["site"` + a.one("", `, "local:wiki.test"`) + `];backend = "shop"
page {;status = 410;file = "DIR/page.txt";}
route "gone" {;path = "/gone";respond {;status = 410;page = true;};}
route "office" {;path = "/office";when = in_list(client, "office");respond { status = 204 };}
route "secret" {;path = "/secret";backend = "plain";request_headers { set = { X-Secret = secret("value") } };}
route "canary" {;path = "/canary";split = { plain = 100, canary = 0 };}
route "hosts" {;backend = map("hosts");` + a.one("", "cache {}", `rewrite { path = "/below${path}" }`) + `;};}
`
	return strings.NewReplacer(";", "\n", "DIR", a.dir).Replace(text)
}

// weights make the commands more frequent whose effects meet.
var weights = map[string]int{"POST /v1/maps/{map}": 10, "PUT /v1/config": 5, "POST /v1/node/files": 3, "POST /v1/lists/{list}": 3}

// none is the document of a command without one.
var none *struct{}

// plain returns a command that has no effect on the traffic. Its words are drawn among those that
// a "|" separates.
func plain[Document any](body Document, words ...string) func(*agent) {
	return func(a *agent) {
		var drawn []string
		for _, word := range words {
			drawn = append(drawn, a.one(strings.Split(word, "|")...))
		}
		send(a, body, drawn...)
	}
}

// commands has each route that changes something.
var commands = map[string]func(*agent){
	"PUT /v1/config":                          applyOrRollBack,
	"POST /v1/node/files":                     reload,
	"POST /v1/restore":                        restore,
	"POST /v1/maps/{map}":                     setMap,
	"POST /v1/lists/{list}":                   setList,
	"POST /v1/bans":                           setBan,
	"POST /v1/config/{revision}/confirmation": func(a *agent) { send(a, none, fmt.Sprint(a.inForce().Revision.Number)) },

	"POST /v1/servers/{backend}/{server}": func(a *agent) { send(a, a.serverRequest(), "shop", a.one("s1", "s2", "s3")) },
	"POST /v1/servers": func(a *agent) {
		send(a, document.ServersRequest{Servers: []string{"shop/s1", "shop/s2"}, ServerRequest: a.serverRequest()})
	},
	"PUT /v1/servers/{backend}/{server}":          plain(document.NewServer{Address: "127.0.0.1:9006"}, "shop", "s3"),
	"DELETE /v1/servers/{backend}/{server}":       plain(none, "shop", "s2|s3"),
	"POST /v1/servers/{backend}/{server}/promote": plain(none, "shop", "s1"),

	"POST /v1/splits/{split}": func(a *agent) {
		send(a, document.SplitRequest{Shares: map[string]int{"canary": 50 * a.random.IntN(3)}}, "web%2Fcanary")
	},
	"DELETE /v1/splits/{split}":       plain(none, "web%2Fcanary"),
	"POST /v1/splits/{split}/shift":   plain(document.ShiftRequest{Backend: "canary", Steps: []int{50, 100}, WatchSeconds: 60}, "web%2Fcanary"),
	"DELETE /v1/splits/{split}/shift": plain(none, "web%2Fcanary"),

	"PUT /v1/certificates/{certificate}": importCertificate,
	"POST /v1/certificates/{certificate}/rollback": func(a *agent) {
		if ok, _ := send(a, none, "site"); ok {
			a.serial = 0
		}
	},
	"DELETE /v1/certificates/{certificate}":       plain(none, "site|spare|local:wiki.test", "algorithm=|algorithm=ecdsa|algorithm=rsa"),
	"POST /v1/certificates/{certificate}/renewal": plain(none, "site|local:wiki.test"),
	"POST /v1/local-root":                         plain(none),
	"POST /v1/acme/account/key":                   plain(none),

	"PUT /v1/secrets/{secret}": setSecret,
	"POST /v1/secrets/{secret}/rollback": func(a *agent) {
		if ok, _ := send(a, none, "value"); ok {
			a.secret = ""
		}
	},
	"DELETE /v1/secrets/{secret}": plain(none, "value|spare"),

	"POST /v1/node/bans/purge":        plain(document.NodeBans{}),
	"POST /v1/cache/purge":            plain(document.PurgeRequest{All: true}),
	"POST /v1/node/cache/purge":       plain(document.PurgeRequest{Host: "a.test"}),
	"POST /v1/connections/close":      plain(document.ConnectionFilter{Backend: "shop", Server: "s3"}),
	"POST /v1/node/connections/close": plain(document.ConnectionFilter{Frontend: "tls"}),
	"POST /v1/notify/test":            plain(document.NotifyTestRequest{}),
	"POST /v1/node/notify/test":       plain(document.NotifyTestRequest{}),

	"POST /v1/nodes/{node}":                  func(a *agent) { send(a, document.NodeRequest{State: a.one("drain", "enabled")}, "lb1") },
	"POST /v1/nodes/{node}/upgrade":          upgrade,
	"POST /v1/nodes/{node}/upgrade/deadline": plain(document.DeadlineRequest{}, "lb1"),
	"POST /v1/nodes/{node}/upgrade/finish":   plain(none, "lb1"),
	"POST /v1/nodes/{node}/upgrade/guard":    plain(none, "lb1"),
	"DELETE /v1/nodes/{node}":                plain(none, "lb1|lb2"),
	"POST /v1/node/reload":                   plain(document.ReloadRequest{}),
	"POST /v1/vips/{vip}/move":               plain(document.MoveRequest{Node: "lb1"}, "public"),
	"POST /v1/takeover":                      plain(none),
	"POST /v1/rotation":                      plain(none),
	"POST /v1/tokens":                        func(a *agent) { a.keepToken(send(a, document.TokenRequest{Role: "balancer"})) },
	"DELETE /v1/tokens/{token}":              func(a *agent) { send(a, none, a.tokenOf("POST /v1/tokens")) },

	"PUT /v1/users/{user}":                   plain(document.UserRequest{Role: "operator", Password: "long enough 123"}, "ann|ben"),
	"POST /v1/users/{user}":                  plain(document.UserRequest{Role: "viewer"}, "ann|ben"),
	"DELETE /v1/users/{user}":                plain(none, "ann|ben"),
	"POST /v1/users/{user}/tokens":           func(a *agent) { a.keepToken(send(a, document.UserTokenRequest{Seconds: 600}, "ann")) },
	"DELETE /v1/users/{user}/tokens/{token}": func(a *agent) { send(a, none, "ann", a.tokenOf("POST /v1/users/{user}/tokens")) },
	"POST /v1/users/{user}/link":             plain(none, "ann|ben"),
	"POST /v1/users/{user}/certificates":     plain(document.UserCertificateRequest{}, "ann"),
	"POST /v1/session":                       plain(document.Login{}),
	"PUT /v1/session/password":               plain(document.OwnPassword{}),
	"DELETE /v1/session":                     plain(none),
}

// keepToken remembers the token that the present command has made, so that another can revoke it.
func (a *agent) keepToken(ok bool, response []byte) {
	var token struct{ ID string }
	if ok && json.Unmarshal(response, &token) == nil {
		a.tokens[a.route] = token.ID
	}
}

// tokenOf returns the ID of the last token that a route has made, or an unknown one.
func (a *agent) tokenOf(route string) string { return cmp.Or(a.tokens[route], "abcdef") }

func (a *agent) serverRequest() document.ServerRequest {
	if a.oneIn(3) {
		return document.ServerRequest{Weight: new(a.random.IntN(3))}
	}
	return document.ServerRequest{State: new(a.one("enabled", "enabled", "drain", "disabled"))}
}

func applyOrRollBack(a *agent) {
	now := a.inForce().Revision.Number
	request := document.ApplyRequest{File: "edge.hcl", Text: a.drawConfiguration(), BasedOn: &now}
	rollback := a.oneIn(3) && now > 1
	if rollback {
		var previous document.ConfigDocument
		a.get(fmt.Sprint("/v1/config/", now-1), &previous)
		request.File, request.Text = fmt.Sprint("revision ", now-1), previous.Text
	}
	ok, _ := send(a, request)
	if got := a.inForce(); ok && got.Text != request.Text || !ok && got.Revision.Number != now {
		a.fail("the configuration is not what the command has reported")
	}
	if rollback { // It may undo a restore, with its runtime entries.
		a.office, a.banned = nil, nil
	}
	a.wantAccepted()
}

func reload(a *agent) {
	page := fmt.Sprint("page ", len(a.history))
	a.write("page.txt", page, 0o644)
	if a.oneIn(2) {
		a.write("edge.hcl", a.drawConfiguration(), 0o644)
	}
	if ok, _ := send(a, none); ok {
		a.page = page
	}
}

func restore(a *agent) {
	var backup document.Backup
	a.get("/v1/backup", &backup)
	a.backups = append(a.backups, backup)
	backup = a.backups[a.random.IntN(len(a.backups))]
	if a.oneIn(2) { // An older version has accepted any entry.
		backup.Maps = []document.BackupMap{{Name: "names", Set: map[string]string{"a.test": "x", "b.test": "y", "c.test": "z"}}}
	}
	ok, response := send(a, document.RestoreRequest{Backup: backup, BasedOn: new(a.inForce().Revision.Number)})
	var refusal document.Error
	if !ok && (json.Unmarshal(response, &refusal) != nil || refusal.Code != document.CodeOutage) || ok && a.inForce().Text != backup.Text {
		a.fail("the backup is not in force")
	}
	if ok {
		a.promises = promises{page: a.page}
	}
}

func setMap(a *agent) {
	key := a.one(mapKeys...)
	requests := []document.MapRequest{{Remove: []string{key}}, {Clear: []string{key}}, {ClearAll: true}}
	request := document.MapRequest{Set: map[string]string{key: a.one("x", "x", "y", "y", "z", "plain")}}
	if a.oneIn(4) {
		request = requests[a.random.IntN(len(requests))]
	}
	send(a, request, a.one("hosts", "names"))
}

func without(all []string, one string) []string {
	return slices.DeleteFunc(all, func(other string) bool { return other == one })
}

func setList(a *agent) {
	client := a.one(clients...)
	switch a.random.IntN(4) {
	case 0:
		send(a, document.ListRequest{Remove: []string{client}}, "office")
		a.office = without(a.office, client)
	case 1:
		send(a, document.ListRequest{Remove: []string{"198.51.100.0/24"}}, "office")
	default:
		if ok, _ := send(a, document.ListRequest{Add: []string{client}}, "office"); ok {
			a.office = append(without(a.office, client), client)
		}
	}
}

func setBan(a *agent) {
	client := a.one(clients...)
	if a.oneIn(2) {
		send(a, document.BanRequest{Remove: []string{client}})
		a.banned = without(a.banned, client)
	} else if ok, _ := send(a, document.BanRequest{Add: []string{client}, ExpiresSeconds: 3600}); ok {
		a.banned = append(without(a.banned, client), client)
	}
}

func importCertificate(a *agent) {
	name, serial := a.one("site", "site", "spare"), int64(2+len(a.history))
	request := document.CertificateRequest{Files: []document.CertificateFile{{Name: "site.pem", PEM: a.certificate(serial)}}}
	if ok, _ := send(a, request, name); ok && name == "site" {
		a.serial = serial
	}
}

func setSecret(a *agent) {
	name, value := a.one("value", "value", "spare"), fmt.Sprint("secret", len(a.history))
	if ok, _ := send(a, document.SecretRequest{Value: value}, name); ok && name == "value" {
		a.secret = value
	}
}

// upgrade replaces the process by one of the same binary, and waits until that accepts changes.
func upgrade(a *agent) {
	var before, status document.NodeReport
	a.get("/v1/node", &before)
	if ok, _ := send(a, document.UpgradeRequest{DrainSeconds: 1}, "lb1"); !ok {
		return
	}
	a.await("the new process", func() bool {
		var cluster document.Status
		a.get("/v1/node", &status)
		a.get("/v1/status", &cluster)
		return status.PID != before.PID && cluster.AsOf.Quorum
	})
}
