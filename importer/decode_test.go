package importer

import (
	"fmt"
	"strings"
	"testing"
)

func TestOnlyACommentMayHaveAnotherEncoding(t *testing.T) {
	const notUTF8 = "a.cfg: line 2 is not UTF-8"
	for _, c := range []struct{ file, text, err string }{
		{file: "\uFEFFa\r\nb\r\n", text: "a\nb\n"},
		{file: "# \xfc\n! \xfc\na \"#\"; # it's \xfc\n", text: "# ü\n! ü\na \"#\"; # it's ü\n"},
		{file: "name: \xfc\r-----BEGIN X\rAAAA\r", text: "name: ü\n-----BEGIN X\nAAAA\n"},
		{file: "a\nb \xfc # c\n", err: notUTF8},
		{file: "a\nreturn 200 \"no #\xfc\";\n", err: notUTF8},
		{file: "a\n#\x00 \x00", err: notUTF8},
		{file: "# a\rb\r", err: "a.cfg: line 1 has a carriage return"},
	} {
		text, err := decode("a.cfg", []byte(c.file), Keepalived)
		if string(text) != c.text || (err == nil) != (c.err == "") || err != nil && !strings.HasPrefix(err.Error(), c.err) {
			t.Errorf("%q: got %q, %v; want %q, %q", c.file, text, err, c.text, c.err)
		}
	}
}

func TestEachProgramsCommentsMayBeInLatin1(t *testing.T) {
	const instance = "vrrp_instance a {\n interface eth0\n virtual_router_id 5\n virtual_ipaddress {\n 192.0.2.1\n }\n%s\n}\n"
	const listen = "listen a\n mode http\n bind :80\n server s 192.0.2.1:80\n%s\n"
	const server = "http { server {\n listen 80;\n%s\n} }\n"
	opts := Options{Glob: func(p string) []string { return []string{p} }, List: nothing, Read: func(string) ([]byte, error) {
		return []byte("priority 90 ! f\xfcr b\n"), nil
	}}
	for _, c := range []struct {
		form, line string
		refused    bool
	}{
		{instance, "priority 90 ! f\xfcr b", false},
		{instance, "include /etc/keepalived/more", false},
		{instance, "notify \"/bin/say ! f\xfcr\"", true},
		{listen, "maxconn 5#f\xfcr b", false},
		{listen, "http-request deny if ! { path /f\xfcr }", true},
		{listen, "http-request deny if { path /a\\#f\xfcr }", true},
		{server, "location / {# f\xfcr b\n return 204; }# f\xfcr b", false},
		{listen, `http-request set-header X "a\"b" # f` + "\xfcr", false},
		{listen, `http-request set-header X "a\" # f` + "\xfcr\"", true},
		{server, `add_header X "a\"b" always; # f` + "\xfcr", false},
		{server, `add_header X 'a\'b' always; # f` + "\xfcr", false},
		{server, `add_header X "a\" # f` + "\xfcr\";", true},
		{server, "return 301 /a#f\xfcr;", true},
	} {
		res, err := Import([]File{{Name: "a.conf", Data: fmt.Appendf(nil, c.form, c.line)}}, opts)
		if refused := strings.Contains(fmt.Sprint(res, err), "is not UTF-8"); refused != c.refused || !refused && err != nil {
			t.Errorf("%q: refused is %t, want %t; the error is %v", c.line, refused, c.refused, err)
		}
	}
}
