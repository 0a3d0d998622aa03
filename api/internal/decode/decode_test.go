package decode

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"
	"time"
)

// With its own defaults, encoding/json/v2 refuses each of these fields as encoding/json writes it.
func TestWhatEncodingJSONWritesIsRead(t *testing.T) {
	type document struct {
		Step  time.Duration
		Sum   [2]byte
		Paths map[string]int
	}
	var text bytes.Buffer
	sent := document{time.Second, [2]byte{1, 2}, map[string]int{"/\xfe": 1, "/\xff": 1}}
	if err := json.NewEncoder(&text).Encode(sent); err != nil {
		t.Fatal(err)
	}
	var got document
	want := document{time.Second, [2]byte{1, 2}, map[string]int{"/\ufffd": 1}}
	if err := Document(&text, &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v and %v, want %+v", got, err, want)
	}
}
