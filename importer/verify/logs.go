package verify

import (
	"context"
	"errors"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// LogDifference has a line that only the original has written to a log, and one that only the
// import has. One of them may be empty.
type LogDifference struct{ Log, Original, Import string }

// maxLogged is so small that the lines fit into a socket's buffer, and none is lost.
const maxLogged = 100

// Agreed returns some of the plain requests that both programs have answered in the same way.
func (j *Judge) Agreed(probes []Probe, theirs, ours []string) (lines []string) {
	for _, p := range probes {
		a, b := j.Align(p.Line, normalize(p, theirs[0]), normalize(p, ours[0]))
		// nginx refuses TRACE before it chooses a location, and skein before it chooses a site.
		if a == b && p.Resolved == "" && p.question == nil && !strings.HasPrefix(a, "failed") && !strings.HasPrefix(p.Line, "TRACE") {
			lines = append(lines, p.Line)
		}
		n := len(Lines([]Probe{p}))
		theirs, ours = theirs[n:], ours[n:]
	}
	var spread []string
	for part := range slices.Chunk(lines, len(lines)/maxLogged+1) {
		spread = append(spread, part[0])
	}
	return spread
}

// CompareLogs sends requests to the program whose file is in b.Dir, and to skein with its import.
// Both write each of the logs to standin.LogAddress of its index.
func (b *Bench) CompareLogs(ctx context.Context, p importer.Program, file, skein string, res *importer.Result, logs, requests []string) (all []LogDifference, _ error) {
	if len(logs) == 0 || len(requests) == 0 {
		return nil, nil
	}
	original, missing := b.originalCommand(p, file)
	imported, err := b.importedCommand(skein, res)
	if err := errors.Join(missing, err); err != nil {
		return nil, err
	}
	// Both runs share the sockets. A closed one keeps its port while a forked child has a copy.
	var servers []net.PacketConn
	for i := range logs {
		c, err := b.host.ListenPacket("udp", standin.LogAddress(i))
		if err != nil {
			return nil, err
		}
		defer func() { _ = c.Close() }()
		if err := c.(*net.UDPConn).SetReadBuffer(4 << 20); err != nil {
			return nil, err
		}
		servers = append(servers, c)
	}
	theirs, err := b.logged(ctx, original, servers, requests)
	if err != nil {
		return nil, err
	}
	ours, err := b.logged(ctx, imported, servers, requests)
	if err != nil {
		return nil, err
	}
	for i, name := range logs {
		if d := (LogDifference{name, firstSurplus(theirs[i], ours[i]), firstSurplus(ours[i], theirs[i])}); d.Original != d.Import {
			all = append(all, d)
		}
	}
	return all, nil
}

// logged runs a balancer for the requests, and returns the lines of each log.
func (b *Bench) logged(ctx context.Context, cmd *exec.Cmd, servers []net.PacketConn, requests []string) (lines [][]string, err error) {
	p, _, err := b.start(ctx, requests, cmd)
	if err != nil {
		return nil, err
	}
	// The original has one thread, and has logged the requests when it ends a later connection.
	// skein writes its last lines when it stops.
	first, _ := parse(requests[0])
	err = b.host.Run(func() error { return awaitPort(ctx, p, []request{first}) })
	_ = p.Stop(answerTimeout) // The signal is an error for HAProxy.
	for _, c := range servers {
		got, failed := receivedLines(c)
		lines, err = append(lines, got), errors.Join(err, failed)
	}
	return lines, err
}

var syslogMessage = draft.Pattern(`^<(\d+)>.*?: (.*)`)

// receivedLines returns the lines about requests that wait in c. An empty datagram marks their end.
func receivedLines(c net.PacketConn) (lines []string, _ error) {
	const informational = 6
	_, err := c.WriteTo(nil, c.LocalAddr())
	if err := errors.Join(err, c.SetReadDeadline(time.Now().Add(answerTimeout))); err != nil {
		return nil, err
	}
	for buf := make([]byte, 16<<10); ; {
		n, _, err := c.ReadFrom(buf)
		if n == 0 {
			return lines, err
		}
		if m := syslogMessage().FindStringSubmatch(string(buf[:n])); m != nil {
			if priority, _ := strconv.Atoi(m[1]); priority%8 == informational {
				lines = append(lines, stableParts(strings.ReplaceAll(m[2], mappedIPv4, "")))
			}
		}
	}
}

// The groups of these expressions are the columns of the built-in formats that are compared.
var (
	combinedLine = draft.Pattern(`^(\S+) - \S+ \[\d\d/[^]]+\] (".*" \d+) \d+ (".*)$`)
	httplogLine  = draft.Pattern(`^(\S+):\d+ \[\d\d/[^]]+\] \S+ \S+ \S+ (\d+) (?:\S+ ){6}(\{.*\} )?(".*)$`)

	// captured matches a header in such a line, with its first character. skein does not cut it.
	captured = draft.Pattern(`([^{|} ])[^{|}]*`)
)

// stableParts returns a line without the times and sizes of a built-in format.
func stableParts(line string) string {
	if m := httplogLine().FindStringSubmatch(line); m != nil {
		return m[1] + " " + m[2] + " " + captured().ReplaceAllString(m[3], "$1...") + m[4]
	}
	return combinedLine().ReplaceAllString(line, "$1 $2 $3")
}

// firstSurplus returns the first of the lines that is not among the others as often.
func firstSurplus(lines, others []string) string {
	key := func(line string) string {
		return strings.Join(strings.Fields(strings.ReplaceAll(line, "-", "")), " ") // An empty value may be "-".
	}
	count := map[string]int{}
	for _, line := range others {
		count[key(line)]++
	}
	for _, line := range lines {
		if count[key(line)] == 0 {
			return line
		}
		count[key(line)]--
	}
	return ""
}
