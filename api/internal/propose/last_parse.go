package propose

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/memory"
	"github.com/skeinlb/skein/state"
)

// parseKept is long enough for the steps of one change, and lets an idle node free the memory.
const parseKept = 15 * time.Second

// parses has the configurations of the change that is under way. A change is planned, validated and
// judged in several steps, and a thousand sites take over 100 ms to parse. The zero value is ready.
type parses struct {
	validated lastParse // Its positions have the name of the operator's file.
	stored    lastParse
}

// ParseNext parses a text that is to follow the revision of v. The steps that judge the change then
// use the same result.
func (s *Proposer) ParseNext(v *state.View, file, text string) (*config.Config, config.Diagnostics) {
	return s.parses.validated.get(parseKey{file, text, string(v.Revision.Text)}, func() (*config.Config, config.Diagnostics) {
		conf, found, _ := config.ParseWithin(file, []byte(text), v.Revision.Text, memory.ReadLimit().Budget())
		return conf, found
	})
}

// ParseEdited is ParseNext for the text of v in which a command has changed a server. An older
// version may have stored lines that a new file must not have. They do not block the command.
func (s *Proposer) ParseEdited(v *state.View, file, text string) (*config.Config, config.Diagnostics) {
	conf, found := s.ParseNext(v, file, text)
	if conf != nil {
		return conf, found
	}
	_, stored := config.ParseNext(file, v.Revision.Text, func() []byte { return v.Revision.Text })
	isNewError := func(d config.Diagnostic) bool {
		sameError := func(o config.Diagnostic) bool { return o.Severity == config.Error && o.Line == d.Line }
		return d.Severity == config.Error && !slices.ContainsFunc(stored, sameError)
	}
	if slices.ContainsFunc(found, isNewError) {
		return nil, found
	}
	return config.Parse(file, []byte(text))
}

// asStored returns the configuration of a text that has no file, or nil if it has errors.
func (p *parses) asStored(text []byte) *config.Config {
	conf, _ := p.stored.get(parseKey{text: string(text)}, func() (*config.Config, config.Diagnostics) {
		return config.Parse("configuration", text)
	})
	return conf
}

// underAnyName is asStored for a caller that shows no positions.
func (p *parses) underAnyName(text []byte) *config.Config {
	if conf := p.validated.last(); conf != nil && bytes.Equal(conf.Text, text) {
		return conf
	}
	return p.asStored(text)
}

// lastParse keeps the configuration that was parsed last. The zero value is ready.
type lastParse struct {
	mu sync.Mutex
	// mu guards the following.
	key    parseKey
	conf   *config.Config // Its users must not change it.
	found  config.Diagnostics
	forget *time.Timer
}

// parseKey is all that the result of a parse depends on.
type parseKey struct{ file, text, stored string }

func (l *lastParse) get(key parseKey, parse func() (*config.Config, config.Diagnostics)) (*config.Config, config.Diagnostics) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conf == nil || l.key != key {
		l.conf, l.found = parse()
		l.key = key
	}
	if l.forget == nil {
		l.forget = time.AfterFunc(parseKept, l.clear)
	}
	l.forget.Reset(parseKept)
	return l.conf, slices.Clone(l.found)
}

func (l *lastParse) last() *config.Config {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.conf
}

func (l *lastParse) clear() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.key, l.conf, l.found = parseKey{}, nil, nil
}
