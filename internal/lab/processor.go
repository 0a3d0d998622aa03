package lab

import (
	"os"
	"runtime"
	"strings"
)

// Processor returns the model of this machine's processor, or its architecture if Linux names no
// model. Results include it, because the ratios between programs differ between processors.
func Processor() string {
	info, _ := os.ReadFile("/proc/cpuinfo") // Without the file, the architecture has to do.
	for line := range strings.Lines(string(info)) {
		if name, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) == "model name" {
			return strings.TrimSpace(value)
		}
	}
	return runtime.GOARCH
}
