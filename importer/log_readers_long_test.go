//go:build long

package importer_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/testkit/peertest"
	"github.com/skeinlb/skein/internal/testkit/testbinary"
)

// After an import, rsyslog writes the original's header, and GoAccess and fail2ban read its file.
func TestLogReadersKeepWorkingAfterAnImport(t *testing.T) {
	manual, err := os.ReadFile("../docs/reference/logging.md")
	must(t, err)
	for _, c := range []struct{ file, text, header, goaccess string }{
		{
			"haproxy.cfg", "frontend web\nmode http\noption httplog\nlog 127.0.0.1:%d local2\nbind 127.0.0.1:%d\nhttp-request deny deny_status 401\n",
			`haproxy\[\d+\]: `, string(regexp.MustCompile("GoAccess needs `(.*?)`").FindSubmatch(manual)[1]),
		},
		{
			"nginx.conf", "server { access_log syslog:server=127.0.0.1:%d; listen 127.0.0.1:%d; return 401; }",
			`nginx: `, `--log-format='%^:%^:%^: %h %^[%d:%t %^] "%r" %s %b "%R" "%u"' --date-format=%d/%b/%Y --time-format=%T`,
		},
	} {
		t.Run(c.file, func(t *testing.T) {
			dir, syslog, web := peertest.Dir(t), peertest.Port(t), peertest.Port(t)
			write := func(name, text string) { must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644)) }
			shell := func(line string) string { return peertest.Run(t, dir, "sh", "-c", line) }
			write(c.file, fmt.Sprintf(c.text, syslog, web))
			write("rsyslog.conf", fmt.Sprintf("module(load=\"imudp\")\ninput(type=\"imudp\" address=\"127.0.0.1\" port=\"%d\")\n"+
				"local2,local7.* %s/access.log;RSYSLOG_TraditionalFileFormat\n", syslog, dir))
			skein := peertest.Install(t, dir, testbinary.Path(t))
			filter := peertest.Install(t, dir, "../packaging/fail2ban-skein-auth.conf")
			shell(skein + " import " + c.file + " >edge.hcl")
			peertest.Start(t, dir, "rsyslogd", "-n", "-f", dir+"/rsyslog.conf", "-i", dir+"/pid")
			peertest.Start(t, dir, skein, "run", "edge.hcl")

			var line string
			for end := time.Now().Add(time.Minute); line == "" && time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
				line = shell(fmt.Sprintf("curl -s --noproxy '*' -o /dev/null 127.0.0.1:%d; grep -s -m 1 GET access.log | tee one.log", web))
			}
			if !regexp.MustCompile(`^.{15} \S+ ` + c.header + `127\.0\.0\.1`).MatchString(line) {
				t.Fatalf("got %q, want the header %s", line, c.header)
			}
			if got := shell("goaccess one.log -o csv " + c.goaccess); !strings.Contains(got, `"127.0.0.1"`) {
				t.Errorf("GoAccess does not find the client in %q:\n%s", line, got)
			}
			if got := shell("fail2ban-regex -o ip one.log " + filter); got != "127.0.0.1" {
				t.Errorf("fail2ban finds %q in %q", got, line)
			}
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
