package healthcheck

import (
	"bufio"
	"io"
	"strings"
	"testing"
)

func TestHowAServerHasBecomeAPrimary(t *testing.T) {
	standby := func(p process) result { return result{otherRole: true, process: p} }
	primary := func(p process) result { return result{good: true, process: p} }
	redis, cutOff := standby(process{connections: 50, offset: 900, following: true}), standby(process{connections: 51, offset: 900})
	postgres, leaving := standby(process{started: "1", following: true}), standby(process{started: "1"})
	for name, c := range map[string]struct {
		checks []result
		want   Origin
	}{
		"Redis is promoted":              {[]result{redis, primary(process{connections: 52, offset: 900})}, Promoted},
		"it restarts with its data":      {[]result{redis, {}, primary(process{connections: 3, offset: 900})}, Restarted},
		"it restarts empty, and is busy": {[]result{redis, primary(process{connections: 70})}, Restarted},
		"it had lost its primary":        {[]result{redis, cutOff, primary(process{connections: 52, offset: 900})}, OriginUnknown},
		"a check has failed between":     {[]result{redis, {}, primary(process{connections: 52, offset: 900})}, OriginUnknown},
		"it follows again":               {[]result{redis, primary(process{connections: 3}), redis}, OriginUnknown},
		"PostgreSQL is promoted":         {[]result{postgres, primary(process{started: "1"})}, Promoted},
		"a check falls into that":        {[]result{postgres, leaving, primary(process{started: "1"})}, Promoted},
		"it has been cut off for longer": {[]result{postgres, leaving, leaving, primary(process{started: "1"})}, OriginUnknown},
		"it restarts as a primary":       {[]result{postgres, primary(process{started: "2"})}, Restarted},
		"the first check":                {[]result{primary(process{started: "1"})}, OriginUnknown},
	} {
		m, wasStandby := &member{}, false
		for _, r := range c.checks {
			m.noteOrigin(r, wasStandby, func(*member) []*member { return nil })
			wasStandby = r.otherRole
		}
		if m.verdict.Origin != c.want {
			t.Errorf("%s: got %v, want %v", name, m.verdict.Origin, c.want)
		}
	}
}

// The primary has been at 100, 200 and 300 in its last three checks.
func TestAPromotedStandbyNeedsWhatThePrimaryHadTwoChecksAgo(t *testing.T) {
	for name, of := range map[string]func(received, written int64) process{
		"PostgreSQL": func(received, written int64) process {
			return process{started: "1", received: received, written: written}
		},
		"Redis": func(received, written int64) process { return process{connections: 1, offset: max(received, written)} },
	} {
		for _, c := range []struct {
			received  int64
			primaryUp bool
			want      Origin
		}{{300, true, Promoted}, {100, true, Promoted}, {99, true, OriginUnknown}, {99, false, Promoted}} {
			primary, standby := &member{}, &member{}
			rivals := func(*member) []*member { return []*member{primary} }
			for _, written := range []int64{50, 100, 200, 300} {
				primary.noteOrigin(result{good: true, process: of(0, written)}, false, nil)
			}
			primary.verdict.Up = c.primaryUp
			following := of(c.received, 0)
			following.following = true
			standby.noteOrigin(result{otherRole: true, process: following}, false, rivals)
			standby.noteOrigin(result{good: true, process: of(c.received, c.received)}, true, rivals)
			if got := standby.verdict.Origin; got != c.want {
				t.Errorf("%s, %+v: got %v", name, c, got)
			}
		}
	}
}

func TestRedisDescribesItsProcess(t *testing.T) {
	hello := func(mode string) string {
		return " *8 $2 id :12 $4 mode $7 " + mode + " $4 role $6 master $7 modules *0"
	}
	for _, c := range []struct {
		head, rest string
		want       process
	}{
		{"*3", ":70 *0" + hello("standalone"), process{connections: 12, offset: 70}},
		{"*3", ":70 *1 *3 $9 192.0.2.2 $4 6379 $2 70" + hello("cluster"), process{connections: 12, offset: 70, followed: true, shard: true}},
		{"*5", "$9 192.0.2.1 :6379 $9 connected :70" + hello("standalone"), process{connections: 12, offset: 70, following: true}},
		{"*5", "$9 192.0.2.1 :6379 $7 connect :-1" + hello("standalone"), process{connections: 12, offset: -1}},
		{"*3", ":70 *0 -ERR", process{}},
		{"*3", ":70 *9 :1", process{}},
	} {
		conn := redisConn{io.Discard, bufio.NewReader(strings.NewReader(strings.ReplaceAll(c.rest+" ", " ", "\r\n")))}
		if got := conn.process(c.head); got != c.want {
			t.Errorf("%s %s: got %+v, want %+v", c.head, c.rest, got, c.want)
		}
	}
}
