package state

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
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

func (Annotated) kind() kind { return kindAnnotated }

// encodedAnnotated is an Annotated in the log.
type encodedAnnotated struct {
	Kind    kind
	Command json.RawMessage
	Annotation
}

func (encodedAnnotated) kind() kind { return kindAnnotated }

// MarshalJSON adds the kind of the inner command.
func (c Annotated) MarshalJSON() ([]byte, error) {
	return json.Marshal(encodedAnnotated{c.Command.kind(), Encode(c.Command)[1:], c.Annotation})
}

func decodeAnnotated(body []byte) (Command, error) {
	outer, err := decode[encodedAnnotated](body)
	if err != nil {
		return nil, err
	}
	c := outer.(encodedAnnotated)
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

// pastOfAnnotated is past for an Annotated. Commands that have no field for an author are in the history only in this form.
func (v *View) pastOfAnnotated(before *View, a Annotated) Past {
	p := v.past(before, a.Command)
	switch c := a.Command.(type) {
	case PutToken:
		p.What = fmt.Sprintf("cluster: join token for a %s", c.Role)
		if c.Uses > 1 {
			p.What += fmt.Sprintf(", %d uses", c.Uses)
		}
	case TakeOver:
		p.What = "cluster: taken over by " + c.Node
	case Recover:
		p.What = "cluster: recovered with " + strings.Join(c.Keep, ", ")
	case PutAccount:
		if !c.Account.Asked.IsZero() {
			p.What = "certificate account at " + c.Account.Directory + ": new key requested"
		}
	}
	if p.At.IsZero() {
		p.At = a.At
	}
	p.By, p.Why = cmp.Or(p.By, a.By), a.Why
	return p
}
