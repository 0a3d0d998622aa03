// Command h2spec runs every case of h2spec, the strict ones too, against skein with a server behind it: in clear and over TLS, three times.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"

	"github.com/skeinlb/skein/test/conform/front"
)

const program = "github.com/summerwind/h2spec/cmd/h2spec@v2.2.1+incompatible"

func main() {
	skein := flag.String("skein", "bin/skein", "the binary to judge")
	rounds := flag.Int("rounds", 3, "runs of all cases, each way")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, *skein, *rounds); err != nil {
		fmt.Fprintln(os.Stderr, "h2spec:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, skein string, rounds int) error {
	dir, err := os.MkdirTemp("", "h2spec-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	install := exec.CommandContext(ctx, "go", "install", program)
	install.Env = append(os.Environ(), "GOBIN="+dir)
	if out, err := install.CombinedOutput(); err != nil {
		return fmt.Errorf("install %s: %w\n%s", program, err, out)
	}
	// It reads all of a request before it answers. An answer that comes earlier ends a stream, and what is wrong with the rest of the request is
	// nobody's concern any more: h2spec would wait for a complaint.
	stop, err := front.Start(ctx, skein, dir, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		fmt.Fprint(w, "an answer with a body")
	}))
	if err != nil {
		return err
	}
	defer stop()
	for range rounds {
		for _, to := range []struct {
			name string
			args []string
		}{{"in clear", []string{"-p", front.Clear}}, {"over TLS", []string{"-p", front.TLS, "-t", "-k"}}} {
			out, err := exec.CommandContext(ctx, filepath.Join(dir, "h2spec"), append([]string{"-S", "-h", "127.0.0.1", "--timeout", "5"}, to.args...)...).CombinedOutput()
			if err != nil {
				_, failures, _ := strings.Cut(string(out), "Failures:")
				return fmt.Errorf("%s: %w\n%s", to.name, err, failures)
			}
			lines := strings.Split(strings.TrimSpace(string(out)), "\n")
			fmt.Printf("h2spec, %s: %s\n", to.name, lines[len(lines)-1])
		}
	}
	return nil
}
