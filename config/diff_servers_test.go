package config

import (
	"fmt"
	"strings"
	"testing"
)

// backendOf returns a configuration with a server for each letter. Capitals are backups.
func backendOf(t *testing.T, settings, servers string) *Config {
	t.Helper()
	for _, name := range servers {
		settings += fmt.Sprintf("\nserver \"%c\" {\naddress = \"192.0.2.%d:80\"\nmax_connections = 9\nbackup = %t\n}", name|0x20, name, name < 'a')
	}
	return mustParse(t, "frontend \"f\" {\nbind = \"127.0.0.1\"\ntcp = 80\nbackend = \"b\"\n}\nbackend \"b\" {\n"+settings+"\n}\n")
}

func changed(old, next *Config) string {
	var all []string
	for _, c := range Diff(old, next) {
		if c.Kind == Changed {
			all = append(all, c.Detail)
		}
	}
	return strings.Join(all, "; ")
}

func TestDiffShowsTheOrderOfServersOnlyWhereItCounts(t *testing.T) {
	const first = `balance = "first"`
	for _, c := range []struct{ settings, old, next, want string }{
		{first, "abc", "bac", "order of servers a, b, c -> b, a, c"},
		{first, "aXY", "aYX", "order of backup servers x, y -> y, x"},
		{"balance = \"single\"\ncheck \"tcp\" {}", "ab", "ba", "order of servers a, b -> b, a"},
		{`backups = "first"`, "abXY", "baYX", "order of backup servers x, y -> y, x"},
		{first, "aX", "Xa", ""},
		{first, "abc", "adc", ""},
		{"", "abXY", "baYX", ""},
	} {
		if got := changed(backendOf(t, c.settings, c.old), backendOf(t, c.settings, c.next)); got != c.want {
			t.Errorf("%s from %s to %s: got %q, want %q", c.settings, c.old, c.next, got, c.want)
		}
	}
}

func TestDiffShowsTheHostOfACheckUnlessItIsTheDefault(t *testing.T) {
	const one = `servers = ["192.0.2.1:81"]`
	for _, c := range []struct {
		backend, check, host string
		differs              bool
	}{
		{one, "", "api.test", true},
		{one, "", "192.0.2.1:81", false},
		{one, "port = 82", "192.0.2.1:81", true},
		{`servers = ["192.0.2.1:81", "192.0.2.2:81"]`, "", "192.0.2.1:81", true},
		{`servers = ["api.test:81"]`, "", "api.test:81", false},
		{`servers = ["api.test:80"]`, "", "api.test", false},
		{`servers = ["api.test:443"]`, "", "api.test", true},
		{`servers = ["api.test:443"]`, "tls = true", "api.test", false},
		{`servers = ["api.test:443"]` + "\ntls {}", "", "api.test", false},
		{`servers = ["unix:/run/a.sock"]`, "", "localhost", false},
	} {
		for _, kind := range []string{"grpc", "http"} {
			text := fmt.Sprintf("%s\ncheck %q {\n%s\n", c.backend, kind, c.check)
			got := changed(backendOf(t, text+"}", ""), backendOf(t, text+fmt.Sprintf("host = %q\n}", c.host), ""))
			if strings.Contains(got, "host="+c.host) != c.differs {
				t.Errorf("%s with the host %s: got %q", text, c.host, got)
			}
		}
	}
}

func TestAnotherServerDoesNotChangeTheCheck(t *testing.T) {
	const check = "\ncheck \"http\" { host = \"192.0.2.1:81\" }"
	one := backendOf(t, `servers = ["192.0.2.1:81"]`+check, "")
	two := backendOf(t, `servers = ["192.0.2.1:81", "192.0.2.2:81"]`+check, "")
	for _, got := range []string{changed(one, two), changed(two, one)} {
		if strings.Contains(got, "check") {
			t.Errorf("got %q", got)
		}
	}
}
