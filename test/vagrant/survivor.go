package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// nextNode returns the node that follows name, or the first one.
func nextNode(name string) string { return nodes[(slices.Index(nodes, name)+1)%len(nodes)] }

// withNext acts on the node that follows the holder, and then on the holder.
func withNext(act func(*world, string) error) func(*world, string) error {
	return func(l *world, holder string) error {
		return errors.Join(act(l, nextNode(holder)), act(l, holder))
	}
}

// loseOneOfTwo makes a cluster of two, and powers its holder off.
func loseOneOfTwo(l *world, holder string) error {
	third := nextNode(holder)
	if err := l.root(third, "systemctl stop skein skein-guard && rm -rf /var/lib/skein/*"); err != nil {
		return err
	}
	if err := l.root(holder, "skein node remove --yes "+third+" && sleep 5"); err != nil {
		return err
	}
	return virsh("destroy")(l, holder)
}

// growToThree undoes loseOneOfTwo. A token needs the voter, which may be the host that boots.
func growToThree(l *world, holder string) error {
	if err := virsh("start")(l, holder); err != nil {
		return err
	}
	third := nextNode(holder)
	survivor := nextNode(third)
	token, err := l.ssh(survivor, "timeout 600 sh -c 'until sudo skein cluster token -o name 2>/dev/null; do sleep 2; done'")
	if err != nil {
		return err
	}
	peer := fmt.Sprintf("%s.%d:7940", l.net, 11+slices.Index(nodes, survivor))
	return l.root(third, fmt.Sprintf("skein cluster join %s --token %s --start", peer, strings.TrimSpace(token)))
}
