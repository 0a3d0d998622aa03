package standalone

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Without a cluster, what does not stand in the file comes from the environment.
func TestASingleNodeReadsItsEnvironment(t *testing.T) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.Header.Get("Authorization")) }))
	defer web.Close()
	file := filepath.Join(t.TempDir(), "edge.hcl")
	port := freePort(t)
	open := func(value string) (*Server, error) {
		text := fmt.Sprintf("frontend \"f\" {\n  bind = [\"127.0.0.1\"]\n  http = %d\n  backend = \"b\"\n  request_headers {\n    set = { Authorization = \"Bearer ${%s}\" }\n  }\n}\n"+
			"backend \"b\" {\n  server \"one\" { address = %q }\n}\n", port, value, web.Listener.Addr())
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		s, diags, err := New(file, Options{}, slog.New(slog.DiscardHandler))
		if len(diags) > 0 {
			t.Fatal(diags)
		}
		return s, err
	}
	for value, want := range map[string]string{
		`secret("key")`:               "line 6: secret(\"key\") needs a cluster",
		`env("SKEIN_TEST_UNSET_KEY")`: "line 6: the environment variable SKEIN_TEST_UNSET_KEY is not set",
	} {
		if _, err := open(value); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", value, err)
		}
	}
	t.Setenv("SKEIN_TEST_KEY", "k1")
	s, err := open(`env("SKEIN_TEST_KEY")`)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx, time.Second) }()
	if got := get(t, fmt.Sprintf("http://127.0.0.1:%d/", port)); got != "Bearer k1" {
		t.Errorf("the server was told %q", got)
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
