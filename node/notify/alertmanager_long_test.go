//go:build long

package notify

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/testkit/peertest"
)

// The block of the monitoring guide fires an alert that outlasts resolve_timeout, and resolves it.
func TestTheGuidesBlockFiresAndResolvesInAlertmanager(t *testing.T) {
	dir, address := peertest.Dir(t), fmt.Sprint("127.0.0.1:", peertest.Port(t))
	settings := "global: {resolve_timeout: 1s}\nroute: {receiver: none}\nreceivers: [{name: none}]\n"
	guide, err := os.ReadFile("../../docs/reference/notifications.md")
	if err := errors.Join(err, os.WriteFile(filepath.Join(dir, "am.yml"), []byte(settings), 0o644)); err != nil {
		t.Fatal(err)
	}
	peertest.Start(t, dir, "prometheus-alertmanager", "--config.file="+dir+"/am.yml", "--storage.path="+dir,
		"--web.listen-address="+address, "--cluster.listen-address=")
	text := regexp.MustCompile(`(?s)notify "alertmanager".*?\n}\n`).Find(guide)
	node, found := config.ParseNode("node.hcl", append([]byte("name = \"lb1\"\ndata_dir = \"/d\"\nadvertise = \"198.51.100.1\"\n"), text...))
	if node == nil {
		t.Fatal(found)
	}
	block := node.Notify[0]
	block.URL = regexp.MustCompile(`//[^/]+`).ReplaceAllString(block.URL, "//"+address)

	began := time.Now()
	awaitFiring := func(want int) {
		t.Helper()
		var body []byte
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			res, err := http.Get(block.URL)
			if err != nil {
				continue
			}
			body, err = io.ReadAll(res.Body)
			if errors.Join(err, res.Body.Close()) == nil && strings.Count(string(body), `"fingerprint"`) == want {
				if want > 0 && !strings.Contains(string(body), `"startsAt":"`+began.UTC().Format("2006-01-02T15:04:05")) {
					t.Errorf("the alert does not start at %v: %s", began, body)
				}
				return
			}
		}
		t.Fatalf("want %d alerts, got %s", want, body)
	}
	send := func(node string, severity document.Severity) {
		t.Helper()
		e := document.Event{At: time.Now(), Kind: document.EventIncident, Code: "incident", Name: "a", AlarmKey: "a", Severity: severity, What: `"shop"`}
		if severity != "" {
			e.At = began
		}
		m := message{Event: e, node: node, now: time.Now(), paired: true, startSeverity: document.Critical}
		if err := wayOf("lb1", block)(t.Context(), m.render(block.Body)); err != nil {
			t.Fatal(err)
		}
	}
	awaitFiring(0)
	send("lb1", document.Critical)
	send("lb2", document.Critical)
	time.Sleep(3 * time.Second) // Without an end of its own, the alert would expire meanwhile.
	awaitFiring(1)
	send("lb2", "")
	awaitFiring(0)
}
