// Command clients has six real clients download a gigabyte from skein by HTTP/2 over TLS, and upload what they got. The server answers the upload
// with its SHA-256, which must be that of the download.
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/test/conform/front"
)

// patience is how long a client may take for both transfers.
const patience = 5 * time.Minute

func main() {
	skein := flag.String("skein", "bin/skein", "the binary to judge")
	size := flag.Int64("bytes", 1<<30, "size of the download")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, *skein, *size); err != nil {
		fmt.Fprintln(os.Stderr, "clients:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, skein string, size int64) error {
	dir, err := os.MkdirTemp("", "skein-clients-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	s := &site{dir: dir, size: size, reports: make(chan string, 1)}
	stop, err := front.Start(ctx, skein, dir, s.handler())
	if err != nil {
		return err
	}
	defer stop()
	want, err := sum(s.content())
	if err != nil {
		return err
	}
	var errs []error
	for _, c := range clients {
		begin := time.Now()
		most, cancel := context.WithTimeout(ctx, patience)
		got, err := c.transfer(most, s)
		cancel()
		switch got = strings.TrimSpace(got); {
		case err != nil:
			errs = append(errs, fmt.Errorf("%s: %w", c.name, err))
		case got != want:
			errs = append(errs, fmt.Errorf("%s: got %q, want the sum %s", c.name, got, want))
		default:
			fmt.Printf("%-8s %d MiB down and up in %v, the same SHA-256\n", c.name, size>>20, time.Since(begin).Round(100*time.Millisecond))
		}
	}
	return errors.Join(errs...)
}

// site is the server behind skein.
type site struct {
	dir     string
	size    int64
	reports chan string // of the browser
}

func (s *site) content() io.Reader { return io.LimitReader(rand.NewChaCha8([32]byte{}), s.size) }

func (s *site) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /content", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", strconv.FormatInt(s.size, 10))
		w.Header().Set("Cache-Control", "no-store")
		io.Copy(w, s.content())
	})
	mux.HandleFunc("POST /sum", func(w http.ResponseWriter, r *http.Request) {
		text, err := sum(r.Body)
		if err != nil {
			text = err.Error()
		}
		io.WriteString(w, text)
	})
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, page) })
	mux.HandleFunc("POST /report", func(_ http.ResponseWriter, r *http.Request) {
		said, _ := io.ReadAll(r.Body) // what is missing shows in the comparison
		select {
		case s.reports <- string(said):
		default:
		}
	})
	return mux
}

func sum(r io.Reader) (string, error) {
	h := sha256.New()
	_, err := io.Copy(h, r)
	return fmt.Sprintf("%x", h.Sum(nil)), err
}
