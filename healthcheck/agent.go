package healthcheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/config"
)

// Wish is how much a server wants to do, as its agent says. Each part holds until the agent says something else of it. The zero Wish is a server that
// takes its full share.
type Wish struct {
	Down   bool // "down": it can do nothing
	Drain  bool // "drain": no new clients
	Maint  bool // "maint": nothing at all
	Less   int  // percent of its weight that it does not want; negative: it wants more
	Said   string
	Silent string // why the agent could not be asked the last time; "": it was. Its last word holds

	MaxConnections int // "maxconn:N"; 0: as configured; -1: no limit
	Weight         int // "weight:N", in place of the server's; 0: none is set. "weight:0" sets Less.
}

// Refuses says that the server is not to be used.
func (w Wish) Refuses() bool { return w.Down || w.Maint }

// Reduction is how many percent of its weight the server is to go without; 100: it takes no new clients.
func (w Wish) Reduction() int {
	if w.Drain {
		return 100
	}
	return w.Less
}

// String says what the agent said, unless that is nothing out of the ordinary.
func (w Wish) String() string {
	plain := Wish{Said: w.Said}
	switch {
	case w == plain:
		return ""
	case w.Silent == "":
		return fmt.Sprintf("says %q", w.Said)
	case w.Said == "" || w == Wish{Said: w.Said, Silent: w.Silent}:
		return w.Silent
	}
	return fmt.Sprintf("%s; its last response was %q", w.Silent, w.Said)
}

// maxWeight is the highest weight, and maxPercent makes that of the lowest.
const (
	maxWeight  = 256
	maxPercent = maxWeight * 100
)

// withWeight returns w after a word such as "75%", "weight:75%" or "weight:20". Each replaces the
// earlier ones. ok is false for any other word.
func (w Wish) withWeight(word string) (_ Wish, ok bool) {
	value, named := strings.CutPrefix(word, "weight:")
	number, relative := strings.CutSuffix(value, "%")
	n, err := strconv.Atoi(number)
	switch {
	case err != nil || n < 0, !relative && (!named || n > maxWeight):
		return w, false
	case relative || n == 0:
		w.Less, w.Weight = 100-min(n, maxPercent), 0
	default:
		w.Less, w.Weight = 0, n
	}
	return w, true
}

// mostWords bounds the line of an agent.
const mostWords = 1024

// heed returns w after a line of the agent, in the words of HAProxy's agent-check. What follows a # explains the word before it.
func (w Wish) heed(line string) (Wish, error) {
	if end := strings.IndexAny(line, "\r\n"); end >= 0 {
		line = line[:end]
	}
	w.Said, w.Silent = strings.TrimSpace(line), ""
	words, _, _ := strings.Cut(w.Said, "#")
	var unknown []string
	fields := strings.FieldsFunc(words, func(r rune) bool { return r == ' ' || r == '\t' || r == ',' })
	for _, word := range fields {
		switch word = strings.ToLower(word); word {
		case "up":
			w.Down = false
		case "down", "failed", "fail", "stopped":
			w.Down = true
		case "ready":
			w.Drain, w.Maint = false, false
		case "drain":
			w.Drain, w.Maint = true, false
		case "maint":
			w.Drain, w.Maint = false, true
		default:
			if limit, ok := strings.CutPrefix(word, "maxconn:"); ok {
				if n, err := strconv.ParseUint(limit, 10, 31); err == nil {
					w.MaxConnections = cmp.Or(int(n), -1)
					continue
				}
			}
			var known bool
			if w, known = w.withWeight(word); !known {
				unknown = append(unknown, word)
			}
		}
	}
	switch {
	case len(unknown) == len(fields) && len(fields) > 0: // Beside known words they are a description.
		return w, fmt.Errorf("the agent's response has an unknown word: %q", unknown[0])
	case strings.TrimSpace(words) == "":
		return w, errors.New("it sent no response")
	}
	return w, nil
}

// consult asks the agent of m again and again until ctx ends, but not before the first probe: until then the server may have to wait for its clients. One
// that does not answer leaves its last word in force: a server is not judged by it.
func (c *Checker) consult(ctx context.Context, m *member) {
	r := newRhythm(m.Key, pace{interval: m.Agent.Interval}, time.Now())
	timer := time.NewTimer(r.first)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		if !c.settled(m) {
			timer.Reset(minSpacing)
			continue
		}
		r.last = time.Now()
		line, err := askAgent(ctx, netip.AddrPortFrom(m.Address.Addr(), m.Agent.Port), m.Agent)
		if ctx.Err() != nil {
			return
		}
		c.wishes(m, line, err)
		wait, _ := r.next(standing{up: true}, time.Now())
		timer.Reset(wait)
	}
}

// SeedWishes gives the last words of agents to the servers that Set adds, by Key.String. As always,
// each part of them holds until the agent says something else of it.
func (c *Checker) SeedWishes(wishes map[string]Wish) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.wished = maps.Clone(wishes)
}

// settled says that the first probe of m has ended, if there is one.
func (c *Checker) settled(m *member) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return m.Check == nil || m.verdict.Probed
}

// askAgent returns what the agent says.
func askAgent(ctx context.Context, at netip.AddrPort, a *config.Agent) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, a.Timeout)
	defer cancel()
	conn, err := dial(ctx, at)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.SetDeadline(time.Unix(1, 0)) })()
	if a.Send != "" {
		if _, err := io.WriteString(conn, a.Send); err != nil {
			return "", err
		}
	}
	var line []byte
	b := make([]byte, mostWords)
	for len(line) < mostWords {
		n, err := conn.Read(b)
		if line = append(line, b[:n]...); strings.ContainsAny(string(line), "\r\n") || err == io.EOF && len(line) > 0 {
			return string(line), nil
		}
		if err != nil {
			return "", err
		}
	}
	return "", fmt.Errorf("its line has more than %d bytes", mostWords)
}

// wishes notes what an agent has said, or why it could not be asked.
func (c *Checker) wishes(m *member, line string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.index.Load().member(m.Key) != m {
		return
	}
	old := m.verdict.Wish
	now := old
	if err == nil {
		now, err = old.heed(line)
	}
	if err != nil {
		now.Silent = inWords(err, m.Agent.Timeout)
	}
	if now == old {
		return
	}
	m.verdict.Wish = now
	if now.Said != old.Said || now.Silent != old.Silent {
		c.log.Info("agent check result changed", "backend", m.Backend, "server", m.Server, "says", now.Said, "problem", now.Silent)
	}
	m.settle()
	c.touch(m)
	token(c.urgent)
}
