package host

import (
	"testing"
	"testing/fstest"
	"time"
)

func TestTheWaitForTheCPUIsTheLargerOfPressureAndStealTime(t *testing.T) {
	files := fstest.MapFS{}
	cpu := CPU{Root: files}
	for i, step := range []struct {
		name, text string
		want       int
	}{
		{"proc/stat", "cpu  100 0 0 100 0 0 0 900 7 7\ncpu0 1", 0},
		{"proc/pressure/cpu", "some avg10=12.50 avg60=1.00", 12},
		{"proc/stat", "cpu  120 0 0 120 0 0 0 960 9 9\n", 60},
		{"proc/self/cgroup", "0::/system.slice/skein.service\n", 12},
		{"sys/fs/cgroup/system.slice/skein.service/cpu.pressure", "some avg10=80.00", 80},
	} {
		files[step.name] = &fstest.MapFile{Data: []byte(step.text)}
		if got := cpu.WaitPercent(time.Unix(int64(5*i), 0)); got != step.want {
			t.Errorf("after %s: %d %%, want %d %%", step.name, got, step.want)
		}
	}
}
