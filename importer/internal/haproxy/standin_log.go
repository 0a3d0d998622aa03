package haproxy

// logs writes the logs of an HTTP frontend, with stand-ins for their targets. A constant takes the
// place of each value that cannot be compared.
func (w *copier) logs(t *site) {
	format := t.logFormat
	switch httplog := t.options["httplog"]; {
	case !needsBuiltIn().MatchString(format.raw):
		w.write([]string{"log-format", logItem().ReplaceAllStringFunc(formatOf(format), func(text string) string {
			if item := logItem().FindStringSubmatch(text)[2]; item != "o" && !t.logValue(item).Comparable() {
				return "0"
			}
			return text
		})})
	case format.no == 0 && len(httplog.words) == 2:
		w.write(httplog.words)
	default:
		if t.logTargets() != nil {
			w.Omit(place(t.line), "the log of "+t.raw)
		}
		return
	}
	w.write([]string{"option", "dontlognull"}) // The bench's own connections send nothing.
	if l := t.options["dontlog-normal"]; l.no > 0 {
		w.write(l.words)
	}
	for _, l := range t.logTargets() {
		if logsRequests(l) {
			w.write([]string{"log", w.Log(l.word(1)), "len", "8192", "local0"})
		}
	}
}
