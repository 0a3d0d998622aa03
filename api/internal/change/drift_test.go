package change

import "testing"

func TestOnlyTextsThatMayDifferByAServerAreParsedForDrift(t *testing.T) {
	site := func(servers string) []byte {
		return []byte("site \"http://shop.test\" {\n  servers = [" + servers + "]\n}\n")
	}
	before := site(`"192.0.2.1:80"`)
	if _, verb := editedServer(before, site(`"192.0.2.1:80", "192.0.2.2:80"`), nil); verb != "added" {
		t.Errorf("got %q, want added", verb)
	}
	for _, after := range [][]byte{site(`"192.0.2.2:80"`), site(`"198.51.100.1:8080"`)} {
		if n := testing.AllocsPerRun(1, func() { editedServer(before, after, nil) }); n > 0 {
			t.Errorf("%.0f allocations for\n%s", n, after)
		}
	}
}

func TestAnAddedSiteIsNotParsedForDrift(t *testing.T) {
	const shop = "backend \"shop\" {\n  server \"s1\" { address = \"192.0.2.1:80\" }\n"
	before := []byte(shop + "}\n")
	for _, block := range []string{`site "http://b.test" { servers = ["192.0.2.2:80"] }`, `backend "b" {}`} {
		after := []byte(shop + "}\n" + block + "\n")
		if n := testing.AllocsPerRun(1, func() { editedServer(before, after, nil) }); n > 0 {
			t.Errorf("%.0f allocations for\n%s", n, after)
		}
	}
	commented := shop + "  server \"s2\" {\n/* It was in\nsite \"b.test\" */\n    address = \"192.0.2.2:80\"\n  }\n}\n"
	if _, verb := editedServer([]byte(commented), before, nil); verb != "removed" {
		t.Errorf("got %q for a server with a site in its comment, want removed", verb)
	}
}
