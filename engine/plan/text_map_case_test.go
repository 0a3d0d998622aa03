package plan

import (
	"net/netip"
	"slices"
	"testing"
)

// accountsOf returns the accounts against which a limit with the key map("m") counts a path.
func accountsOf(t *testing.T, l *Limit, path string) (all []uint64) {
	t.Helper()
	q, client := request(t, "GET a "+path), netip.MustParseAddr("192.0.2.1")
	others, _ := l.OtherKeys(q, client, new(Scratch))
	for _, r := range append(others, q) {
		if account := l.account(r, client); account != 0 {
			all = append(all, account)
		}
	}
	return all
}

func TestTheMapOfALimitCountsEveryCaseAndKeepsItsExemptions(t *testing.T) {
	const site = "site \":8080\" {\nservers = \"192.0.2.1:80\"\nlimit = \"l\"\n}\nlimit \"l\" {\nkey = map(\"m\")\nrate = \"1/m\"\n}\nmap \"m\" {\n"
	for name, c := range map[string]struct {
		entries       string
		counted, free []string // The counted ones share the account of the first.
	}{
		"a pattern with capitals": {`patterns = { "^/Account/Login" = "${client}" }`, []string{"/Account/Login", "/account/login", "/ACCOUNT/%4cogin"}, []string{"/Account"}},
		"a value with capitals":   {`values = { "/Login" = "${client}" }`, []string{"/Login", "/login", "/LOGIN"}, []string{"/Logout"}},
		"an exact pattern":        {`patterns = { "(?-i)^/Login" = "${client}" }`, []string{"/Login"}, []string{"/login", "/LOGIN"}},
		"the path as the text":    {`patterns = { "^/Api/" = "${path}" }`, []string{"/api/a", "/Api/A", "/Api/a"}, []string{"/"}},
		"an exemption":            {`patterns = { "^/Content/" = "" }` + "\ndefault = \"${client}\"", []string{"/Home", "/content/a"}, []string{"/Content/A.css"}},
		"one before a pattern":    {`patterns = { "^/Content/" = "", "^/" = "${client}" }`, []string{"/Home", "/content/a"}, []string{"/Content/A.css"}},
		"one in another case":     {`patterns = { "[.]CSS$" = "", "^/login" = "${client}" }`, []string{"/login", "/LOGIN/a.css"}, []string{"/login/a.CSS"}},
	} {
		l := compile(t, site+"key = path\n"+c.entries+"\n}\n", nil).Limit("l")
		shared := accountsOf(t, l, c.counted[0])
		for _, path := range c.counted {
			if got := accountsOf(t, l, path); len(shared) != 1 || !slices.Contains(got, shared[0]) {
				t.Errorf("%s: %s has the accounts %v, want %v among them", name, path, got, shared)
			}
		}
		for _, path := range c.free {
			if got := accountsOf(t, l, path); got != nil {
				t.Errorf("%s: %s is counted", name, path)
			}
		}
	}
}

func TestTheMapOfALimitCountsEveryCaseBehindAMethod(t *testing.T) {
	l := compile(t, `site ":8080" {
  servers = "192.0.2.1:80"
  limit   = "l"
}
limit "l" {
  key  = map("m")
  rate = "1/m"
}
map "m" {
  key    = "${method}:${path}"
  values = { "GET:/Account/Login" = "${client}" }
}`, nil).Limit("l")
	if want, got := accountsOf(t, l, "/Account/Login"), accountsOf(t, l, "/account/login"); len(want) != 1 || !slices.Contains(got, want[0]) {
		t.Errorf("the path in lower case has the accounts %v, want %v among them", got, want)
	}
}
