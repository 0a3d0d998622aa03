package plan

import (
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/escape"
)

// LogFields are the texts that the access log adds to the line of a request. Immutable.
type LogFields struct {
	Values Values
	Texts  []*Text // in the order of the configuration; the log escapes them
}

// CompileLogFields compiles them. A text with a value that this version does not know is empty: the log never fails a request.
func CompileLogFields(fields []config.LogField) *LogFields {
	f := &LogFields{}
	for _, field := range fields {
		t, err := compileText(field.Text, &f.Values, escape.Plain)
		if err != nil {
			t = &Text{}
		}
		f.Texts = append(f.Texts, t)
	}
	return f
}
