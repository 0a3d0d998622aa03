package plan

import (
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/escape"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// What a text has of nothing is nothing, and no value of another one.
func TestAnEmptyPieceOfATextIsEmpty(t *testing.T) {
	var q h1.Request
	if e := q.Parse([]byte("GET /a HTTP/1.1\r\nHost: x\r\n\r\n"), h1.Limits{}); e != h1.OK {
		t.Fatal(e)
	}
	v := &Values{}
	path := config.TextPart{Value: config.Operand{Field: config.FieldPath}}
	full, err := compileText(&config.Text{Parts: []config.TextPart{{Literal: "<"}, path, {}, {Literal: ">"}}}, v, escape.Header)
	if err != nil {
		t.Fatal(err)
	}
	empty, err := compileText(&config.Text{Parts: []config.TextPart{{}}}, v, escape.Header)
	if err != nil {
		t.Fatal(err)
	}
	note := v.Note(nil, &q, &Asked{}, &Scratch{})
	if a, b := string(full.Append(nil, note)), string(empty.Append(nil, note)); a != "</a>" || b != "" {
		t.Errorf("%q and %q", a, b)
	}
}
