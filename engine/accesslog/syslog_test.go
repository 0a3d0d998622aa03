package accesslog

import (
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
)

func TestTheHeadersOfSyslog(t *testing.T) {
	now := time.Date(2026, 2, 6, 9, 0, 0, 0, time.FixedZone("JST", 9*3600))
	const remote = "syslog://192.0.2.1:514"
	for want, log := range map[string]config.Log{
		"<134>Feb  6 09:00:00 skein[7]: ":                     {To: "syslog"},
		"<134>1 2026-02-06T00:00:00.000000Z lb1 skein 7 - - ": {To: remote},
		"<134>1 2026-02-06T00:00:00.000000Z lb1 skein - - - ": {To: "syslog", SyslogHeader: config.SyslogRFC5424, NoSyslogPID: true},
		"<134>Feb  6 09:00:00 haproxy[7]: ":                   {To: remote, SyslogHeader: config.SyslogLocal, Tag: "haproxy"},
		"<134>Feb  6 09:00:00 lb1 nginx: ":                    {To: remote, SyslogHeader: config.SyslogRFC3164, NoSyslogPID: true, Tag: "nginx"},
	} {
		if got := string(senderOf(&log).appendHeader(nil, now, "lb1", 7)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
