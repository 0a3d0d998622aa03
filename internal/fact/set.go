package fact

import "fmt"

// Fact is one instance of a Kind.
type Fact struct {
	*Kind

	// Subject distinguishes facts of one Kind, and must not change while the fact lasts.
	Subject string
	What    string
	Hint    string // It says what to do.

	// Mild means that this instance does no harm yet, so it is only a warning.
	Mild bool
}

// Urgency returns the severity of this instance.
func (f Fact) Urgency() Severity {
	if f.Mild {
		return Warning
	}
	return f.Severity
}

// Set has the facts of a node, or of one of its parts. The zero Set is empty.
type Set []Fact

// Add adds a fact. The caller may set further fields of the result, until it adds the next one.
func (s *Set) Add(k *Kind, subject, hint, format string, args ...any) *Fact {
	*s = append(*s, Fact{Kind: k, Subject: subject, What: fmt.Sprintf(format, args...), Hint: hint})
	return &(*s)[len(*s)-1]
}

// AddMild adds a fact that is Mild.
func (s *Set) AddMild(k *Kind, subject, hint, format string, args ...any) {
	s.Add(k, subject, hint, format, args...).Mild = true
}
