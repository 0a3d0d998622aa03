package growth

import (
	"fmt"
	"strconv"
	"strings"
)

// shape is an input that no single construct makes.
type shape struct {
	name    string
	n       int
	of      func(n int) input
	refusal string
}

// times joins n copies of a text, in which # is the number of the copy, ^ the next number and @ an
// address of its own.
func times(n int, text string) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(strings.NewReplacer("#", strconv.Itoa(i), "^", strconv.Itoa(i+1), "@", varied("0.0.0.0", i)).Replace(text))
	}
	return b.String()
}

func nginx(inServer string) input {
	return input{language: "nginx", text: "http {\nserver {\nlisten 80;\n" + inServer + "location / { proxy_pass http://192.0.2.1; }\n}\n}\n"}
}

func haproxy(text string) input { return input{language: "haproxy", text: text} }

func keepalived(text string, beside map[string]string) input {
	return input{"keepalived", text + "vrrp_instance v {\ninterface eth0\nvirtual_router_id 9\nvirtual_ipaddress {\n192.0.2.9/24\n}\n}\n", beside}
}

// skein returns a configuration with these blocks, and these lines in its frontend.
func skein(blocks, inFrontend string) input {
	return input{language: "skein", text: blocks + "frontend \"f\" {\nbind = \"127.0.0.1\"\nhttp = 80\n" + inFrontend + "}\n"}
}

func route(name, when, body string) string {
	return fmt.Sprintf("route %q {\nwhen = %s\nrespond {\nstatus = 200\nbody = \"%s\"\n}\n}\n", name, when, body)
}

func sitesWithSnippets(n int) input {
	beside := map[string]string{
		"snippets/headers": "add_header X-Frame-Options DENY;\n",
		"snippets/proxy":   "proxy_set_header Host $host;\n",
		"snippets/hidden":  "location /.git { deny all; }\n",
	}
	for i := range n {
		beside[fmt.Sprintf("sites/%d.conf", i)] = fmt.Sprintf("server {\nlisten 80;\nserver_name s%d.example.com;\n"+
			"include snippets/headers;\ninclude snippets/hidden;\n"+
			"location / {\ninclude snippets/proxy;\nproxy_pass http://%s;\n}\n}\n", i, varied("0.0.0.0", i))
	}
	return input{"nginx", "http {\ninclude sites/*.conf;\n}\n", beside}
}

var linearShapes = []shape{
	{name: "comments", n: 500, of: func(n int) input { return nginx(strings.ReplaceAll(times(n, "deny @; % since #\n"), "%", "#")) }},
	{name: "allow and deny in turn", n: 50, of: func(n int) input {
		return nginx(times(n, "allow 2001:db8:#::1;\ndeny 2001:db8:#::/48;\nallow 2001:db9:#::1;\ndeny @;\n"))
	}},
	{name: "refused names", n: 100, of: func(n int) input {
		return nginx("return 404;\n}\nserver {\nlisten 80;\nserver_name a.example.com " + times(n, "a#..example.com ") + ";\n")
	}},
	{name: "port range", n: 6000, of: func(n int) input {
		return haproxy(fmt.Sprintf("listen l\nmode tcp\nbind 192.0.2.1:1024-%d\nserver s 192.0.2.2\n", 1024+n))
	}},
	{name: "files that all include each other", n: 10, of: func(n int) input {
		beside := map[string]string{}
		for i := range n {
			beside[fmt.Sprintf("d/%d.conf", i)] = "include *.conf\n"
		}
		return keepalived("include d/*.conf\n", beside)
	}},
	{name: "sites with snippets", n: 30, of: sitesWithSnippets},
	{name: "sites with a refused header", n: 30, of: func(n int) input {
		in := sitesWithSnippets(n)
		in.beside["snippets/headers"] += "add_header \"X Bad\" 1;\n"
		return in
	}},
	{name: "refused servers", n: 100, of: func(n int) input {
		return haproxy("listen l\nmode tcp\nbind :80\nserver ok 192.0.2.2:80\n" + times(n, "server s# 192.0.2.2:70000#\n"))
	}},
	{name: "refused headers", n: 100, of: func(n int) input {
		return nginx(times(n, "add_header \"X #\" 1;\nadd_header X-# 1;\n"))
	}},
	{name: "headers of responses", n: 100, of: func(n int) input {
		return haproxy("listen l\nmode http\nbind :80\nserver s 192.0.2.2:80\n" + times(n, "http-response set-header X-# 1\n"))
	}},
	{name: "sites", n: 100, of: func(n int) input {
		return input{language: "skein", text: times(n, "site \"http://s#.example.com\" { servers = \"@:80\" }\n")}
	}},
}

var explosiveShapes = []shape{
	{"negations", 300_000, func(n int) input { return skein("", route("r", strings.Repeat("!", n)+"true", "")) }, "limit"},
	{"splats", 100_000, func(n int) input { return skein("", route("r", "path"+strings.Repeat("[*]", n), "")) }, "limit"},
	{"indexes", 100_000, func(n int) input { return skein("", route("r", "path"+strings.Repeat("[a]", n), "")) }, "operators and indexes"},
	{"maps that double", 40, func(n int) input {
		maps := times(n, "map \"m^\" {\nvalues = { a = \"${map(\"m#\")}${map(\"m#\")}\" }\n}\n")
		return skein("map \"m0\" {\nvalues = { a = \"text\" }\n}\n"+maps, route("r", `path == "/"`, fmt.Sprintf(`${map("m%d")}`, n)))
	}, "maps"},
	{"repetitions", 20, func(n int) input {
		return skein("", times(n, route("r#", `matches(path, "#`+strings.Repeat("[a-z]{1000}", 1000)+`")`, "")))
	}, "steps"},
	{"nginx's variables that double", 40, func(n int) input {
		return nginx("set $a0 $host;\n" + times(n, "set $a^ \"$a#$a#\";\n") + fmt.Sprintf("add_header X-A $a%d;\n", n))
	}, "variable grows"},
	{"nginx's braces", 1_000_000, func(n int) input { return nginx(strings.Repeat("a{", n)) }, "nested"},
	{"nginx's includes that double", 40, func(n int) input {
		in := nginx("include 0;\n")
		in.beside = map[string]string{}
		for i := range n {
			in.beside[strconv.Itoa(i)] = strings.Repeat(fmt.Sprintf("include %d;\n", i+1), 2)
		}
		return in
	}, "includes and variables"},
	{"HAProxy's variables that double", 40, func(n int) input {
		return haproxy("global\nsetenv A0 x\n" + times(n, "setenv A^ \"$A#$A#\"\n") + "listen l\nbind :80\nserver s 192.0.2.1:80\n")
	}, "variable grows"},
	{"keepalived's variables that double", 40, func(n int) input {
		return keepalived("$A0=x\n"+times(n, "$A^=${A#}${A#}\n"), nil)
	}, "variable grows"},
}
