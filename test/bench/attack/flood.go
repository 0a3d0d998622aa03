package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"sync"
	"time"

	"golang.org/x/net/http2"
)

// The bounds that must hold in a flood.
const (
	floodFrames = 1000
	floodMemory = 8 << 20
	floodP99    = 50 * time.Millisecond
)

// Flood is one kind of flood: one connection after the other sends floodFrames abusive frames.
type Flood struct {
	Name        string  `json:"name"`
	Connections int     `json:"connections"`
	Ended       int     `json:"ended"`               // by skein, with ENHANCE_YOUR_CALM
	Growth      int64   `json:"memory_growth_bytes"` // of skein's resident set, at its peak
	Canaries    int     `json:"canaries"`
	Answered    int     `json:"canaries_answered"`
	CanaryP99   float64 `json:"canary_p99_s"`
}

func printFloods(w io.Writer, floods []Flood) (good bool) {
	if len(floods) == 0 {
		return true
	}
	good = true
	fmt.Fprintf(w, "\n%-14s %11s %6s %10s %9s %9s %8s\n", "flood", "connections", "ended", "growth MiB", "canaries", "answered", "p99 ms")
	for _, f := range floods {
		verdict := ""
		if f.Ended < f.Connections || f.Growth >= floodMemory || f.Answered < f.Canaries || f.CanaryP99 >= floodP99.Seconds() {
			good, verdict = false, "  MISSED"
		}
		fmt.Fprintf(w, "%-14s %11d %6d %10.1f %9d %9d %8.2f%s\n", f.Name, f.Connections, f.Ended, float64(f.Growth)/(1<<20), f.Canaries, f.Answered, 1000*f.CanaryP99, verdict)
	}
	fmt.Fprintf(w, "bounds: all ended within %d frames, growth under %d MiB, every canary answered, p99 under %v\n", floodFrames, floodMemory>>20, floodP99)
	return good
}

func runFloods(ctx context.Context, binary string, each time.Duration) (floods []Flood, err error) {
	origin := httptest.NewServer(http.HandlerFunc(serve))
	defer origin.Close()
	for _, k := range floodKinds() {
		f, err := flood(ctx, binary, origin.Listener.Addr().String(), k, each)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", k.name, err)
		}
		floods = append(floods, f)
	}
	return floods, nil
}

// flood measures one kind with a process of its own, whose memory no other kind has grown.
func flood(ctx context.Context, binary, origin string, k floodKind, lasts time.Duration) (Flood, error) {
	f := Flood{Name: k.name}
	addr, pid, stop, err := startSkein(ctx, binary, origin)
	if err != nil {
		return f, err
	}
	defer stop()
	var flock canaries
	if !flock.ask(&http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 10 * time.Second}, addr, false) {
		return f, errors.New("skein does not answer")
	}
	before, err := memory(pid, "VmRSS")
	if err != nil {
		return f, err
	}
	during, end := context.WithTimeout(ctx, lasts)
	defer end()
	var birds sync.WaitGroup
	for i := range 4 {
		birds.Go(func() { flock.sing(during, addr, i%2 == 0) })
	}
	tick := time.NewTicker(100 * time.Millisecond) // each reset takes a port of this machine for a minute
	defer tick.Stop()
	for ; during.Err() == nil; <-tick.C {
		if f.Connections++; floodOnce(ctx, addr, k) {
			f.Ended++
		}
	}
	birds.Wait()
	peak, err := memory(pid, "VmHWM")
	f.Growth, f.Canaries, f.Answered, f.CanaryP99 = peak-before, flock.asked, len(flock.took), quantile(sorted(flock.took), 0.99)
	return f, errors.Join(err, ctx.Err())
}

// floodOnce sends the frames of one connection, and says whether skein has ended it for them.
func floodOnce(ctx context.Context, addr string, k floodKind) bool {
	c, err := dial(ctx, addr, false)
	if err != nil {
		return false
	}
	var sending sync.WaitGroup
	defer sending.Wait()
	defer c.Close()
	c.SetDeadline(time.Now().Add(5 * time.Second))
	sending.Go(func() {
		out := bufio.NewWriter(c)
		out.WriteString(http2.ClientPreface)
		f := http2.NewFramer(out, nil)
		f.AllowIllegalWrites = true
		f.WriteSettings()
		for i := range uint32(floodFrames) {
			if k.send(f, 2*i+1); k.name == zeroWindow && i == 100 { // all streams are open: let their responses pile up
				out.Flush()
				time.Sleep(time.Second)
			}
		}
		out.Flush()
	})
	for in := http2.NewFramer(nil, bufio.NewReader(c)); ; {
		got, err := in.ReadFrame()
		if err != nil {
			return false
		}
		if away, ok := got.(*http2.GoAwayFrame); ok {
			return away.ErrCode == http2.ErrCodeEnhanceYourCalm
		}
	}
}

// memory reads one of the sizes that the kernel has of a process, in bytes.
func memory(pid int, name string) (int64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := bytes.Cut(status, []byte(name+":"))
	var kib int64
	if _, err := fmt.Sscan(string(rest), &kib); err != nil {
		return 0, fmt.Errorf("read %s: %w", name, err)
	}
	return kib << 10, nil
}
