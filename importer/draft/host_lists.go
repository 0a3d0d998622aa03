package draft

import "strings"

// This file writes long lists of hosts with one name in each line, so that a name is easy to add.

// maxHostLine is the length up to which hosts stay in one line.
const maxHostLine = 100

// hostList writes hosts. A domain shares its line with the wildcard for its subdomains.
func hostList(hosts []string) string {
	if line := OneOrList(hosts); len(line) <= maxHostLine || len(hosts) == 1 {
		return line
	}
	text := "["
	for i, h := range hosts {
		if i > 0 && h == "*."+hosts[i-1] {
			text += " " + Quote(h) + ","
		} else {
			text += "\n" + Quote(h) + ","
		}
	}
	return text + "\n]"
}

// nextHost matches the text between two comparisons of the host, of which one is enough.
var nextHost = Pattern(`"\]?\)* \|\| \(*matches\(host, "`)

// wrappedAtHosts writes a condition. Line breaks are valid only within parentheses.
func wrappedAtHosts(c Cond) string {
	line := c.String()
	if len(line) <= maxHostLine || len(nextHost().FindAllString(line, 2)) < 2 {
		return line
	}
	if c.op == testing { // It has its own parentheses.
		line = line[1 : len(line)-1]
	}
	wrapped := nextHost().ReplaceAllStringFunc(line, func(s string) string { return strings.Replace(s, "|| ", "||\n", 1) })
	return "(\n" + wrapped + "\n)"
}
