package syntax

import (
	"slices"
	"strings"
	"testing"
)

// Everything in these texts that has "SECRET" in it is one. What else there is stays.
func TestSecretsAreWithheld(t *testing.T) {
	for _, text := range []string{`# the password is SECRET-0
userlist "staff" {
  realm = "the shop"
  users = { ann = "$2y$10$SECRET-1" }
}
userlist "old" {
  users = <<EOT
bob:{SHA}SECRET-2
EOT
}
frontend "shop" {
  http = 80 // SECRET-3
  request_headers {
    set = { Authorization = "Bearer SECRET-4", X-Forwarded-Proto = "https", "X-Api-Key" = "${client} SECRET-5" }
  }
  route "a" {
    path    = "/a/*"
    when    = header["x-key"] == "SECRET-6" || cookie["session"] == "SECRET-7"
    header  = { X-Canary = "SECRET-8" }
    backend = "b"
  }
  route "b" {
    when     = header["user-agent"] == "curl"
    redirect = "https://bob:SECRET-9@www.example.com/?sig=SECRET-10&page=2"
  }
}
acme {
  dns "rfc2136" {
    server   = "ns.example.com"
    key_name = "skein"
    key      = "SECRET-11"
  }
  eab {
    id       = "kid"
    hmac_key = "SECRET-12"
  }
}
backend "b" {
  check "postgres" {
    user     = "skein"
    password = "SECRET-13"
  }
  check "tcp" { send = "AUTH SECRET-14" }
  check "redis" { password = secret("db-check") }
  server "s1" { address = "198.51.100.21:8080" }
}
map "tenants" {
  key     = header["x-api-key"]
  entries = { "SECRET-16" = "b" }
}
map "sites" { entries = { "shop.example.com" = "b" } }
map "keys" {
  key      = cookie["key"]
  values   = { "SECRET-17" = "a" }
  patterns = { "^SECRET-18" = "a" }
}
map "outer" {
  values  = { "a.example.com" = "SECRET-19" }
  default = "${map("inner")}"
}
map "inner" { patterns = { "^a" = "SECRET-20" } }
map "moved" { values = { "/old" = "/new" } }
site "php" {
  fastcgi { params = { DB = "SECRET-21", DSN = "${map("outer")}", SCRIPT_NAME = "/app.php" } }
  request_headers { replace = { Authorization = [".*", "SECRET-22"] } }
}
/* SECRET-15 */
`, `name = "lb1"
hook "h" { command = ["/usr/local/bin/moved", "--password=SECRET-1"] }
notify "ops" {
  url     = "https://hooks.example.com/SECRET-2"
  headers = { X-Token = "SECRET-3" }
}
admin_pem = <<EOT
-----BEGIN EC PRIVATE KEY-----
SECRET-4
-----END EC PRIVATE KEY-----
EOT
`} {
		fit, secrets, err := Withhold([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(fit), "SECRET") {
			t.Errorf("a secret is left:\n%s", fit)
		}
		for _, keep := range []string{"the shop", "ann", "X-Api-Key", `X-Forwarded-Proto = "https"`, "${client}", `"/a/*"`, `header["x-key"]`, `"curl"`, "www.example.com/", "page=2",
			"/new", "/app.php", `map("outer")`, "ns.example.com", `key_name = "skein"`, "198.51.100.21:8080", "shop.example.com", "/usr/local/bin/moved", `secret("db-check")`} {
			if strings.Contains(text, keep) && !strings.Contains(string(fit), keep) {
				t.Errorf("%s is gone:\n%s", keep, fit)
			}
		}
		all := strings.Join(secrets, "\n")
		for _, want := range []string{"SECRET-1", "SECRET-2", "SECRET-3", "SECRET-4"} {
			if !strings.Contains(all, want) && !strings.Contains(text, "// "+want) {
				t.Errorf("%s is not among what was withheld: %q", want, secrets)
			}
		}
	}
	if _, _, err := Withhold([]byte("frontend {{")); err == nil {
		t.Error("what can't be read was let through")
	}
}

// The error of a source quotes its URL without the query.
func TestThePathOfAURLWithAQueryIsASecretByItself(t *testing.T) {
	_, secrets, err := Withhold([]byte(`list "cdn" { url = "https://lists.test/Xq7.hP2k9z/ips?format=text" }` + "\n"))
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(secrets, "Xq7.hP2k9z/ips") {
		t.Errorf("got %q, want the path among them", secrets)
	}
}

// HCL cuts a text into several tokens at each "%" and "$".
func TestAURLWithEscapesIsWithheldInOnePiece(t *testing.T) {
	for text, want := range map[string]string{
		`list "cdn" { url = "https://lists.test/Xq7%2FhP2%2Bk9z?format=text" }`: "Xq7%2FhP2%2Bk9z",
		`list "cdn" { url = "https://lists.test/Xq7$hP2$k9z" }`:                 "Xq7$hP2$k9z",
		`check "http" { path = "/health?code=Xq7%2FhP2%2Bk9z" }`:                "Xq7%2FhP2%2Bk9z",
		`forward_auth "sso" { url = "https://sso.test/a%20b?code=Xq7%2Bk9z" }`:  "Xq7%2Bk9z",
	} {
		fit, secrets, err := Withhold([]byte(text + "\n"))
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(fit), "k9z") || !slices.Contains(secrets, want) {
			t.Errorf("got %s with the secrets %q, want %q withheld", fit, secrets, want)
		}
	}
}
