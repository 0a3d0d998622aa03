package main

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"strings"
	"time"

	"github.com/skeinlb/skein/test/bench/load"
)

// pageRow asks for a page that the server sends in pieces.
func pageRow(name string, rate float64, size, pieces int, pause time.Duration) realRow {
	j := visits(rate, size, load.PageTarget(size, pieces, pause))
	j.Pages = true
	return realRow{name: name, server: loopback(messagesPort).String(), job: j, sites: map[string]snippets{"skein": {}, "haproxy": {}, "nginx": {}}}
}

func streamedGzipRow() realRow {
	r := pageRow("gzip of streamed pages", 400, 20_000, 2, 40*time.Millisecond)
	r.job.Coded = true
	// HAProxy is left out, because its gzip makes much larger bodies with less work.
	r.sites = map[string]snippets{"skein": {site: `compression = ["gzip"]`}, "nginx": {site: "gzip on;"}}
	return r
}

func uploadRow() realRow {
	r := pageRow("uploads of 1 MB over HTTP/2", 40, 128, 1, 0)
	r.job.Upload = 1 << 20
	r.sites["nginx"] = snippets{site: "proxy_request_buffering off;"}
	return r
}

// grpcStreamRow has calls whose responses are streams. No proxy reads the framing of the messages.
func grpcStreamRow() realRow {
	r := pageRow("gRPC streams of 20 messages", 150, 4000, 20, 15*time.Millisecond)
	head := strings.TrimSuffix(string(r.job.Requests[0]), "\r\n")
	r.job.Requests, r.job.Upload = [][]byte{[]byte(head + "Content-Type: application/grpc\r\nTe: trailers\r\n\r\n")}, 200
	r.sites = map[string]snippets{
		"skein":   {site: "http2 = true"},
		"haproxy": {site: "default-server proto h2"},
		"nginx":   {site: "location " + load.PagePath + " { grpc_pass grpc://app; }"},
	}
	return r
}

// cookieRow sends cookies that are too long for the header table of HTTP/2, so that the proxy
// decodes them for each request.
func cookieRow() realRow {
	r := pageRow("cookies of 6 KB", 1000, 2000, 1, 0)
	head := strings.TrimSuffix(string(r.job.Requests[0]), "\r\n")
	for i := range 3 {
		value := make([]byte, 1500)
		_, _ = rand.Read(value) // It never fails.
		head += fmt.Sprintf("Cookie: c%d=%s\r\n", i, base64.RawURLEncoding.EncodeToString(value))
	}
	r.job.Requests = [][]byte{[]byte(head + "\r\n")}
	return r
}

// jwtRow gives each request a token that the proxy has not seen yet.
func jwtRow() realRow {
	r := pageRow("JWTs that are new", 600, 2000, 1, 0)
	r.prepare = func(r *realRow) error {
		key, err := rsa.GenerateKey(rand.Reader, 2048)
		if err != nil {
			return err
		}
		der, err := x509.MarshalPKIXPublicKey(key.Public())
		if err != nil {
			return err
		}
		public := string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}))
		r.moreFiles, r.sites = map[string]string{"issuer.pub": public}, jwtSites(public)
		r.refused, r.refusal = get("/", "Authorization: Bearer a.b.c"), 401
		head := strings.TrimSuffix(string(r.job.Requests[0]), "\r\n")
		user := 0
		r.newRequest = func() ([]byte, error) {
			user++
			token, err := signedToken(key, user)
			return []byte(head + "Authorization: Bearer " + token + "\r\n\r\n"), err
		}
		return nil
	}
	return r
}

func jwtSites(publicKey string) map[string]snippets {
	const claim = "http_auth_bearer,jwt_payload_query"
	return map[string]snippets{
		"skein": {
			`auth = "users"
			request_headers { set = { X-User = "${claim["sub"]}" } }`,
			fmt.Sprintf("jwt \"users\" {\nissuer = \"https://id.example.com\"\naudience = \"shop\"\nalgorithms = [\"RS256\"]\nkey = %q\n}", publicKey),
		},
		"haproxy": {site: "http-request set-var(txn.now) date\n" + each([]string{
			`http_auth_bearer,jwt_verify(RS256,"issuer.pub") -m int 1`,
			claim + "('$.iss') -m str https://id.example.com",
			claim + "('$.aud') -m str shop",
			claim + "('$.exp','int'),sub(txn.now) -m int gt 0",
		}, "http-request deny deny_status 401 unless { %s }\n", "") + "http-request set-header X-User %[" + claim + "('$.sub')]"},
	}
}

// signedToken returns a token with as many roles as Keycloak's often have.
func signedToken(key *rsa.PrivateKey, user int) (string, error) {
	encode := base64.RawURLEncoding.EncodeToString
	claims := fmt.Appendf(nil, `{"iss":"https://id.example.com","aud":"shop","sub":"user%d","exp":%d,"roles":[%s"customer"]}`,
		user, time.Now().Add(time.Hour).Unix(), strings.Repeat(`"manage-account-settings",`, 26))
	text := encode([]byte(`{"alg":"RS256","typ":"JWT"}`)) + "." + encode(claims)
	sum := sha256.Sum256([]byte(text))
	signature, err := rsa.SignPKCS1v15(nil, key, crypto.SHA256, sum[:])
	return text + "." + encode(signature), err
}
