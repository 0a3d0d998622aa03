package state

import (
	"cmp"
	"encoding/json"
	"time"
)

// annotationLevel is the level that brought Annotated.
const annotationLevel = 4

// MaxMessage is the longest Annotation.Why, in bytes.
const MaxMessage = 500

// Annotation is what the history stores about a command. By and At are used only if the command has none of its own.
type Annotation struct {
	By  string    `json:",omitempty"`
	At  time.Time `json:",omitzero"`
	Why string    `json:",omitempty"`

	// After makes the command conditional: it is refused with ErrStaleView unless this is still
	// View.LastChange. So a proposer can judge a change by its view, which may lag.
	After *uint64 `json:",omitempty"`
}

// Annotated is another command with an annotation. It has the effect and the result of that command, which is neither an Annotated nor a StickyLearn.
type Annotated struct {
	Command Command
	Annotation
}

func (Annotated) isCommand() {}

// encodedAnnotated is an Annotated in the log.
type encodedAnnotated struct {
	Kind    kind
	Command json.RawMessage
	Annotation
}

// MarshalJSON adds the kind of the inner command.
func (c Annotated) MarshalJSON() ([]byte, error) {
	return json.Marshal(encodedAnnotated{kindOf(c.Command), Encode(c.Command)[1:], c.Annotation})
}

func decodeAnnotated(body []byte) (Command, error) {
	var c encodedAnnotated
	if err := decodeBody(kindAnnotated, body, &c); err != nil {
		return nil, err
	}
	if c.Command == nil || c.Kind == kindAnnotated || c.Kind == kindStickyLearn || len(c.Why) > MaxMessage {
		return nil, refuse(Corrupt, "command is corrupt").Err()
	}
	inner, err := Decode(append([]byte{byte(c.Kind)}, c.Command...))
	if err != nil {
		return nil, err
	}
	return Annotated{inner, c.Annotation}, nil
}

// StoresAnnotations reports whether all members know Annotated.
func (v *View) StoresAnnotations() bool { return v.Level() >= annotationLevel }

// Annotate returns cmd with an annotation, or cmd alone while a member may not know annotations.
func (v *View) Annotate(cmd Command, a Annotation) Command {
	if !v.StoresAnnotations() {
		return cmd
	}
	return Annotated{cmd, a}
}

// withoutAnnotation returns the command that has the effect.
func withoutAnnotation(cmd Command) Command {
	if c, ok := cmd.(Annotated); ok {
		return c.Command
	}
	return cmd
}

// complete adds the annotation to an entry of the history.
func (a Annotation) complete(p Past) Past {
	if p.At.IsZero() {
		p.At = a.At
	}
	p.By, p.Why = cmp.Or(p.By, a.By), a.Why
	return p
}
