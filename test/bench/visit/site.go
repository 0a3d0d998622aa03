package visit

import (
	"bytes"
	_ "embed"
	"fmt"
	"image"
	"image/png"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
)

var zeros [64 << 20]byte

//go:embed shop.html
var shopPage string

//go:embed tasks.html
var tasksPage string

// Site returns the server behind the proxies. It takes HTTP/1.1, and HTTP/2 without TLS.
func Site() *http.Server {
	mux := http.NewServeMux()
	handle := func(pattern, kind string, content func(*http.Request) []byte) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, q *http.Request) {
			received, _ := io.Copy(io.Discard, q.Body)
			body, h := content(q), w.Header()
			h.Set("Received", fmt.Sprint(received))
			h.Set("Content-Type", kind)
			h.Set("Content-Length", fmt.Sprint(len(body)))
			h.Set("Cache-Control", "no-store")
			h.Set("Content-Security-Policy", policy)
			h.Set("Permissions-Policy", "camera=(), geolocation=(), microphone=()")
			h.Set("Strict-Transport-Security", "max-age=31536000; includeSubDomains")
			h.Set("X-Content-Type-Options", "nosniff")
			_, _ = w.Write(body)
		})
	}
	file := func(pattern, kind string, b []byte) {
		handle(pattern, kind, func(*http.Request) []byte { return b })
	}
	handle("/bytes/{n}", "application/octet-stream", func(q *http.Request) []byte {
		n, _ := strconv.ParseUint(q.PathValue("n"), 10, 32)
		return zeros[:min(int(n), len(zeros))]
	})
	file("/tasks", "text/html", []byte(tasksPage))
	file("/shop", "text/html", []byte(strings.Replace(shopPage, "PRODUCTS", repeat(30, `<img src="/product/%d" width="120" height="120">`), 1)))
	file("/style/", "text/css", []byte(repeat(500, ".item-%d { margin: 0 auto; color: #333 }")))
	file("/script/", "text/javascript", []byte(repeat(1000, "function f%d(a, b) { return a + b }")))
	file("/product/", "image/png", noise(170, 170))
	file("/hero", "image/png", noise(500, 240))
	s := &http.Server{
		Handler: mux, Protocols: new(http.Protocols),
		HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: window, MaxReceiveBufferPerConnection: window},
	}
	s.Protocols.SetHTTP1(true)
	s.Protocols.SetUnencryptedHTTP2(true)
	return s
}

// policy has the length that is usual for a site with a few third parties.
var policy = "default-src 'self' 'unsafe-inline'" + repeat(16, " https://cdn%d.partner.example")

func repeat(n int, format string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

// noise returns a picture of one byte for each pixel.
func noise(width, height int) []byte {
	picture := image.NewGray(image.Rect(0, 0, width, height))
	_, _ = rand.NewChaCha8([32]byte{}).Read(picture.Pix)
	var b bytes.Buffer
	_ = png.Encode(&b, picture) // Neither the picture nor the buffer can fail.
	return b.Bytes()
}
