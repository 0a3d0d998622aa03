package main

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// setting is a line that a block of the configuration has during one scenario.
type setting struct {
	block, line string
}

// addTo returns a configuration with the line at the start of the block.
func (s setting) addTo(config string) (string, error) {
	head, tail, ok := strings.Cut(config, s.block+" {\n")
	if !ok {
		return "", fmt.Errorf("the lab's configuration has no block %s", s.block)
	}
	return head + s.block + " {\n  " + s.line + "\n" + tail, nil
}

// with runs play with a setting, and restores the configuration whatever the result.
func (l *world) with(s setting, play func() error) error {
	if s == (setting{}) {
		return play()
	}
	base, err := l.ssh(nodes[0], "sudo skein show")
	if err != nil {
		return err
	}
	changed, err := s.addTo(base)
	if err != nil {
		return err
	}
	// An emulated node can need longer for its eBPF program than apply waits. After a failure, the
	// node that applies may still be starting.
	apply := func(config string) error {
		return l.within(2*time.Minute, func() error { return l.apply(config) })
	}
	if err = apply(changed); err == nil {
		err = play()
	}
	return errors.Join(err, apply(base))
}
