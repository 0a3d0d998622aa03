package nginx

import (
	"path"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// log converts the access logs of `http`, or else those that all its servers share.
func (r *reader) log(block directive) {
	r.logs = map[string]*draft.Block{}
	for _, l := range every(block, "access_log") {
		switch {
		case l.arg(1) == "off", r.logs[l.args()] != nil:
		case logTarget(l.arg(1)) == nil:
			r.note(l, draft.Changed, "skein does not write this log, because it is no fixed absolute path or address", "write `to` of the `log` block")
		default:
			b := &draft.Block{Place: place(l), Kind: "log", Above: l.above, Items: logTarget(l.arg(1))}
			b.Name = draft.Name(strings.TrimSuffix(path.Base(strings.Split(l.arg(1), ":")[0]), ".log"))
			r.logFormat(b, block, l)
			r.logCondition(b, l)
			r.logs[l.args()] = b
		}
	}
	r.mainLogs = r.logsOf(block.all("access_log"))
	if servers := block.all("server"); r.mainLogs == nil && len(servers) > 0 {
		first := r.logsOf(servers[0].all("access_log"))
		if !slices.ContainsFunc(servers, func(s directive) bool { return !slices.Equal(r.logsOf(s.all("access_log")), first) }) {
			r.mainLogs = first
		}
	}
	r.draft.AddLogs(r.mainLogs)
	for _, s := range block.all("server") {
		if logsAfterRedirect(s, block) {
			r.caveat(every(s, "access_log")[0], draft.FirstLocationLogs)
		}
	}
}

// logsAfterRedirect reports whether the locations of a server have logs of their own, and may hand
// a request to each other after skein has chosen its route.
func logsAfterRedirect(server, http directive) bool {
	uses := func(name string) bool { return len(every(server, name))+len(http.all(name)) > 0 }
	return len(every(server, "access_log")) > len(server.all("access_log")) &&
		slices.ContainsFunc([]string{"root", "alias", "try_files", "error_page"}, uses)
}

// logsOf returns the logs for the `access_log` lines of one block.
func (r *reader) logsOf(lines []directive) (all []*draft.Block) {
	for _, l := range lines {
		if l.arg(1) == "off" {
			return nil
		}
		if b := r.logs[l.args()]; b != nil {
			standin.Add(&all, b)
		}
	}
	return all
}

func (r *reader) logCondition(b *draft.Block, l directive) {
	for _, word := range l.words {
		source, is := strings.CutPrefix(word, "if=")
		if !is {
			continue
		}
		if when, err := (&conditions{r: r, more: logOperand}).of(source, test{how: isSet}); err != nil {
			r.note(l, draft.Changed, "`"+word+"` was not used: "+err.Error(), "write `when` in the `log` block")
		} else if !when.IsAlways() {
			b.Set("when", when.String())
		}
	}
}

// logging returns how the logs of a location differ from the main ones.
func (s *site) logging(l location) *draft.Logging {
	if own := s.r.logsOf(s.nearest(l, "access_log")); !slices.Equal(own, s.r.mainLogs) {
		return &draft.Logging{Logs: own}
	}
	return nil
}
