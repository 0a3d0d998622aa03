package parent

import (
	"fmt"
	"io"
	"os"
	"testing"

	"github.com/skeinlb/skein/internal/base/privsep"
)

// The test binary stands in for skein where a parent starts it.
func TestMain(m *testing.M) {
	switch {
	case len(os.Args) == 2 && os.Args[1] == "guard":
		dir, _ := os.Getwd()
		fmt.Fprintf(os.Stderr, "user=%s fallback=%s GOGC=%s in %s", os.Getenv("SKEIN_USER"), os.Getenv(FallbackEnv), os.Getenv("GOGC"), dir)
	case len(os.Args) == 4 && os.Args[1] == privsep.Command:
		if Serve(os.Stdin, Options{NodeFile: os.Args[2], Binary: os.Args[0], User: agentUser}) != nil {
			os.Exit(1)
		}
	default:
		m.Run()
	}
}

func TestAStartedParentOpensFilesAndStartsAGuardThatCannotStayRoot(t *testing.T) {
	t.Setenv(FallbackEnv, "root")
	t.Setenv("GOGC", "")
	r := newRig(t)
	socket, err := start("/proc/self/exe", r.Options)
	r.must(err)
	client, err := privsep.NewClient(socket)
	r.must(err)
	defer client.Close()
	reply, err := client.Run(t.Context(), privsep.Request{Op: privsep.OpRead, Name: r.at("secret")})
	r.must(err)
	defer privsep.Close(reply.Files...)
	if got, err := io.ReadAll(reply.Files[0]); string(got) != "secret" {
		t.Errorf("got %q, %v", got, err)
	}

	log, err := os.Create(r.at("guard.log"))
	r.must(err)
	_, err = client.Run(t.Context(), privsep.Request{Op: privsep.OpGuard}, log)
	r.must(err, log.Close())
	const want = "user=skein fallback= GOGC= in /"
	if got, err := os.ReadFile(log.Name()); string(got) != want {
		t.Errorf("the guard has %q (%v), want %q", got, err, want)
	}
}
