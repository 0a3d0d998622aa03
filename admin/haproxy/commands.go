package haproxy

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
)

// refusal is an error in the words of HAProxy, which scripts compare.
type refusal string

func (r refusal) Error() string { return string(r) }

const (
	denied    refusal = "Permission denied"
	noCluster refusal = "`skein run` has no runtime changes. Edit its file, or make a cluster of one node with `skein cluster init`."
)

// command is one that the socket has.
type command struct {
	name, usage string // Each word of usage in angle brackets is required.
	least       level
	run         func(s *session, ctx context.Context, args []string) error
}

func commands() []command {
	state := func(to string) func(*session, context.Context, []string) error {
		return func(s *session, ctx context.Context, args []string) error { return s.setState(ctx, args[0], to) }
	}
	local := func(do func(*session)) func(*session, context.Context, []string) error {
		return func(s *session, _ context.Context, _ []string) error {
			do(s)
			return nil
		}
	}
	return append([]command{
		{"show stat", "[proxy type server] [up|no-maint]", userLevel, (*session).showStat},
		{"show info", "", userLevel, (*session).showInfo},
		{"show servers state", "[backend]", userLevel, (*session).showServersState},
		{"show backend", "", userLevel, local((*session).showBackends)},
		{"get weight", "<backend/server>", userLevel, (*session).getWeight},
		{"set weight", "<backend/server> <weight>[%]", adminLevel, (*session).setWeight},
		{"set server", "<backend/server> <state|weight> <value>", adminLevel, (*session).setServer},
		{"enable server", "<backend/server>", adminLevel, state("ready")},
		{"disable server", "<backend/server>", adminLevel, state("maint")},
		{"shutdown sessions server", "<backend/server>", adminLevel, (*session).shutdownSessions},
		{"show cli level", "", userLevel, local(func(s *session) { fmt.Fprintln(s.out, levels[s.level]) })},
		{"operator", "", operatorLevel, local(func(s *session) { s.level = operatorLevel })},
		{"user", "", userLevel, local(func(s *session) { s.level = userLevel })},
		{"prompt", "", userLevel, local(func(s *session) { s.interactive = !s.interactive })},
		{"set timeout cli", "<seconds>", userLevel, (*session).setTimeout},
		{"help", "", userLevel, local((*session).help)},
		{"quit", "", userLevel, local(func(s *session) { s.quit = true })},
	}, entryCommands()...)
}

// run executes one command, and writes its result or its error.
func (s *session) run(ctx context.Context, words []string) {
	// HAProxy lets a script disable the last server, and its tools have no way to confirm that.
	ctx, cancel := context.WithTimeout(client.WithForce(ctx), commandTimeout)
	defer cancel()
	err := s.dispatch(ctx, words)
	var refused *document.Error
	if errors.As(err, &refused) && refused.Hint != "" {
		fmt.Fprintf(s.out, "%s: %s\n", refused.Message, refused.Hint)
	} else if err != nil {
		fmt.Fprintln(s.out, err)
	}
}

func (s *session) dispatch(ctx context.Context, words []string) error {
	for _, c := range commands() {
		name := strings.Fields(c.name)
		switch {
		case len(words) < len(name) || !slices.Equal(words[:len(name)], name):
		case s.level < c.least:
			return denied
		case len(words)-len(name) < strings.Count(c.usage, "<"):
			return refusal("Usage: " + c.name + " " + c.usage)
		default:
			return c.run(s, ctx, words[len(name):])
		}
	}
	return unknown(words)
}

// ways has what skein offers for HAProxy's other commands. The first whose expression matches counts.
var ways = [][2]string{
	{`^(add|del) server|^set server \S+ (addr|fqdn)`, "use `skein server add` and `skein server remove`"},
	{`^(enable|disable) (health|agent)|^set server \S+ (health|agent)`, "checks always run; use `skein server disable` and `skein server enable`"},
	{`^\w+ (ssl|tls-keys?)\b`, "use `skein cert list` and `skein cert import`"},
	{`^show (sess|fd|servers conn)|^shutdown session`, "use `skein conn list` and `skein conn close`"},
	{`^\w+ table`, "use `skein top` to see clients, and `skein list` to refuse or admit them"},
	{`^\w+ map`, "use `skein map`, or `skein apply` to replace all entries at once"},
	{`^\w+ acl`, "use `skein list`, or `skein apply` to replace all entries at once"},
	{`^show (errors|events)|^trace`, "use `skein tail` and `skein events`"},
	{`^\w+ cache`, "use `skein cache purge`"},
	{`^clear counters`, "counters only grow; `skein top` shows rates"},
	{`^(set|enable|disable|shutdown|reload)\b`, "change the configuration with `skein apply`"},
}

func unknown(words []string) error {
	line, way := strings.Join(words, " "), "use `skein status`, also with `-o json`"
	for _, w := range slices.Backward(ways) {
		if regexp.MustCompile(w[0]).MatchString(line) {
			way = w[1]
		}
	}
	return refusal(fmt.Sprintf("Unknown command: %.80q. This is skein: %s. 'help' lists the commands of this socket.", line, way))
}

func (s *session) help() {
	fmt.Fprintln(s.out, "The following commands are valid at this level:")
	for _, c := range commands() {
		if c.least <= s.level {
			fmt.Fprintln(s.out, " ", strings.TrimSpace(c.name+" "+c.usage))
		}
	}
}

func (s *session) setTimeout(_ context.Context, args []string) error {
	d, err := time.ParseDuration(args[0])
	if err != nil {
		d, err = time.ParseDuration(args[0] + "s")
	}
	if err != nil || d <= 0 {
		return refusal("Invalid timeout value.")
	}
	s.idle = min(d, 24*time.Hour)
	return nil
}
