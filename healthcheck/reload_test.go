package healthcheck

import (
	"bytes"
	"syscall"
	"testing"
	"time"
)

func TestAReloadKeepsWhyAServerIsDown(t *testing.T) {
	changed := *check
	changed.Interval *= 2
	run(t, []Target{target("s1", check)}, func(t *testing.T, c *Checker, f *farm, _ *bytes.Buffer) {
		time.Sleep(firstSpread)
		f.set("s1", syscall.EHOSTUNREACH)
		c.Set([]Target{target("s1", &changed)})
		time.Sleep(time.Minute)
		if v := verdict(c, "s1"); !v.Unreachable {
			t.Errorf("got %+v", v)
		}
		mistyped := changed
		mistyped.Port = 81
		c.Set([]Target{target("s1", &mistyped)})
		time.Sleep(time.Minute)
		if v := verdict(c, "s1"); v.Unreachable {
			t.Errorf("at a port that has never passed: %+v", v)
		}
	})
}

func TestAReloadDoesNotReplaceAFullWriter(t *testing.T) {
	galera := func(timeout time.Duration) []Target {
		k := *check
		k.Role, k.Timeout = "primary", timeout
		all := []Target{target("s1", &k), target("s2", &k), target("s3", &k)}
		for i := range all {
			all[i].single = true
		}
		return all
	}
	for _, writer := range []string{"s1", "s2"} {
		run(t, galera(time.Second), func(t *testing.T, c *Checker, f *farm, _ *bytes.Buffer) {
			time.Sleep(time.Minute)
			f.set(writer, fullError{"too many connections"})
			c.Set(galera(2 * time.Second))
			time.Sleep(time.Minute)
			if v := verdict(c, writer); !v.Up {
				t.Errorf("got %+v", v)
			}
		})
	}
}

func TestARemovedCheckTakesItsDoubtsWithIt(t *testing.T) {
	run(t, []Target{target("s1", check)}, func(t *testing.T, c *Checker, f *farm, _ *bytes.Buffer) {
		time.Sleep(firstSpread)
		f.set("s1", syscall.EHOSTUNREACH)
		for !verdict(c, "s1").Unreachable {
			time.Sleep(minSpacing)
		}
		f.set("s1", nil)
		c.Set([]Target{target("s1", nil)})
		time.Sleep(time.Minute)
		if v := verdict(c, "s1"); !v.Up || v.Unreachable || v.Failing {
			t.Errorf("got %+v", v)
		}
	})
}

func TestRenamingASiteKeepsTheStateOfASharedServer(t *testing.T) {
	sites := func(first string) []Target {
		a := target("s1", check)
		a.ofSite = true
		b := a
		a.Backend = first
		return []Target{a, b}
	}
	run(t, sites("blog"), func(t *testing.T, c *Checker, f *farm, _ *bytes.Buffer) {
		f.set("s1", syscall.ECONNREFUSED)
		time.Sleep(time.Minute)
		c.Set(sites("news"))
		if v := verdict(c, "s1"); v.Up {
			t.Errorf("got %+v", v)
		}
	})
}
