package config

import (
	"fmt"
	"strconv"
	"strings"
)

// Page is what clients get in the place of an error page. Exactly one of Body, File, Redirect and Backend is set.
type Page struct {
	Status      []StatusRange
	Body        string
	Text        *Text  // of Body, or of Redirect, where values of the request stand in it; else nil
	File        string // absolute path on each node
	ContentType string // "": by the file's name or text
	Redirect    string
	Servers     bool // also in the place of what servers answer with such a status
	Pos         Pos

	Backend       string   // that the page is fetched from
	Rewrite       *Rewrite // the Path and Host that Backend is asked for; nil: those of the failed request
	BackendStatus bool     // keep_status = false: the client gets the status of Backend's answer, not that of the error
}

// For says that p is for that status.
func (p *Page) For(status int) bool {
	for _, r := range p.Status {
		if r.From <= status && status <= r.To {
			return true
		}
	}
	return false
}

// describePages writes pages for Diff, those of defaults included.
func describePages(ps []*Page) string {
	var all []string
	for _, p := range ps {
		s := ""
		for i, r := range p.Status {
			if i > 0 {
				s += ","
			}
			if s += strconv.Itoa(r.From); r.To != r.From {
				s += "-" + strconv.Itoa(r.To)
			}
		}
		switch {
		case p.Backend != "":
			s += " from backend " + p.Backend
			if p.Rewrite != nil {
				s += ", " + p.Rewrite.String()
			}
			if p.BackendStatus {
				s += ", with its status"
			}
		case p.File != "":
			s += " file " + p.File
		case p.Redirect != "":
			s += " redirect to " + p.Redirect
		case p.Text != nil && len(p.Body) <= mostOfText:
			s += fmt.Sprintf(" %s, %s", p.Text, p.ContentType)
		default:
			s += fmt.Sprintf(" %s, %s", brief(p.Body), p.ContentType)
		}
		if p.Servers {
			s += ", also for servers"
		}
		all = append(all, s)
	}
	return strings.Join(all, "; ")
}
