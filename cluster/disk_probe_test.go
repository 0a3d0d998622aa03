package cluster

import (
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestAProbeThatHangsShowsWhileTheLogIsIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Cluster{disk: &disk{}}
		expect := func(when string, want bool) {
			if got := c.disk.hangs(time.Now(), 0); got != want {
				t.Errorf("%s: hangs is %v, want %v", when, got, want)
			}
		}
		err := c.ProbeDisk(func() error {
			time.Sleep(3 * time.Second)
			expect("a slow probe", false)
			time.Sleep(3 * time.Second)
			expect("a probe that waits on", true)
			return os.ErrPermission
		})
		expect("afterwards", false)
		if err != os.ErrPermission || c.disk.refused() != nil {
			t.Errorf("the probe got %v, and the log %v", err, c.disk.refused())
		}
	})
}
