package healthcheck

import (
	"bytes"
	"io"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/skeinlb/skein/config"
)

// In each case, s1 passes at first and then fails. s2 is a standby, unless it is promoted then.
func TestAWriterStaysUpWhileItsFailuresHaveAnExcuse(t *testing.T) {
	standby, full := roleError{"standby", "primary"}, &mysql.MySQLError{Number: 1040}
	patroni, role := config.Check{StandbyPath: "/replica", Grace: 10 * time.Second}, config.Check{Role: "primary"}
	for _, tc := range []struct {
		name             string
		check            config.Check
		err              error
		lasts            time.Duration
		single, promoted bool
		up               bool
	}{
		{name: "a pause", check: patroni, err: io.EOF, lasts: 9 * time.Second, up: true},
		{name: "the end of the grace", check: patroni, err: io.EOF, lasts: 12 * time.Second},
		{name: "a demotion", check: patroni, err: standby, lasts: 500 * time.Millisecond},
		{name: "a promotion during a pause", check: patroni, err: io.EOF, lasts: time.Second, promoted: true},
		{name: "a full primary", check: role, err: full, lasts: time.Minute, up: true},
		{name: "a full primary that is replaced", check: role, err: full, lasts: time.Minute, promoted: true},
		{name: "a full writer of Galera", single: true, err: refusal("-ERR max number of clients reached", nil), lasts: time.Minute, promoted: true, up: true},
		{name: "a full server among many", err: full, lasts: 2 * time.Second},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tc.check.Interval, tc.check.Rise, tc.check.Fall = 500*time.Millisecond, 1, 3
			targets := []Target{target("s1", &tc.check), target("s2", &tc.check)}
			targets[0].single, targets[1].single = tc.single, tc.single
			run(t, targets, func(t *testing.T, c *Checker, f *farm, _ *bytes.Buffer) {
				f.set("s2", standby)
				time.Sleep(2 * time.Second)
				f.set("s1", tc.err)
				time.Sleep(tc.lasts)
				if tc.promoted {
					f.set("s2", nil)
					_, _ = c.Verdicts().Wait(t.Context(), func(all Verdicts) bool { return all.Of(targets[1].Key).Up })
				}
				if v := verdict(c, "s1"); v.Up != tc.up {
					t.Errorf("got %+v, want up = %v", v, tc.up)
				}
			})
		})
	}
}
