package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// cachegrind counts instructions until a process ends. Callgrind could be asked in between, but
// fails on the signals of Go's runtime.
var cachegrind = []string{"valgrind", "--tool=cachegrind", "--cache-sim=no", "--fair-sched=yes"}

// countInValgrind returns the instructions of p from its start to its end, with job between them.
func (r realRow) countInValgrind(s *stage, p *peer, job func() (float64, error)) (t tally, err error) {
	r.environment = withoutPreemption(r.environment)
	if err := r.start(s, wrapped(p, cachegrind, nil)); err != nil {
		return t, err
	}
	if t.requests, err = job(); err != nil {
		return t, err
	}
	proxy := s.running[p.name]
	if err := proxy.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		return t, err
	}
	_ = proxy.cmd.Wait() // HAProxy ends by the signal.
	files, _ := filepath.Glob(filepath.Join(proxy.dir, "cachegrind.out.*"))
	if files == nil {
		return t, fmt.Errorf("valgrind has written no counts\n%s", proxy.said)
	}
	for _, file := range files {
		var count float64
		text, err := os.ReadFile(file)
		_, summary, _ := strings.Cut(string(text), "\nsummary:")
		if _, missing := fmt.Sscan(summary, &count); err != nil || missing != nil {
			return t, fmt.Errorf("read %s: %w", file, errors.Join(err, missing))
		}
		t.counts[instructions] += count
	}
	return t, nil
}

// withoutPreemption keeps Go from interrupting goroutines that are slow only under valgrind.
func withoutPreemption(environment []string) []string {
	setting := "GODEBUG=asyncpreemptoff=1"
	for _, variable := range environment {
		if others, is := strings.CutPrefix(variable, "GODEBUG="); is {
			setting += "," + others
		}
	}
	return append(slices.Clip(environment), setting) // The last value of a variable counts.
}
