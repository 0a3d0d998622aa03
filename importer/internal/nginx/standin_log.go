package nginx

import (
	"slices"
	"strings"
)

// logFormat puts a constant in the place of each value of d that cannot be compared.
func (w *copier) logFormat(d directive) {
	for i, part := range d.words[2:] {
		d.words[2+i] = variableUse().ReplaceAllStringFunc(part, func(use string) string {
			name, _ := variable(use[1:])
			if !w.r.logged(name).Comparable() {
				return "0"
			}
			if strings.HasPrefix(name, "http_") && name != "http_host" {
				w.values(use, []string{name})
			}
			return "${" + name + "}"
		})
	}
}

// accessLog sends the log d to a stand-in. It reports whether d is copied.
func (w *copier) accessLog(parent directive, d *directive) bool {
	if w.movesLogs && parent.name() != "server" && parent.name() != "http" {
		w.Omit(place(*d), strings.Join(d.words, " "))
		return false
	}
	if d.arg(1) == "off" {
		return true
	}
	words := []string{d.name(), "syslog:server=" + w.Log(d.arg(1)), "combined"}
	if slices.ContainsFunc(w.http.all("log_format"), func(f directive) bool { return f.arg(1) == d.arg(2) }) {
		words[2] = d.arg(2)
	}
	d.words = append(words, slices.DeleteFunc(d.words, func(word string) bool { return !strings.HasPrefix(word, "if=") })...)
	return true
}
