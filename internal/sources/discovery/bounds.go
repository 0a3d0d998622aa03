package discovery

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/skeinlb/skein/internal/proto/outgoing"
)

// These are the bytes of the budget that a source needs for each unit. They include the former
// version, which stays in use while the next one is read.
const (
	bytesPerNetwork    = 512
	bytesPerAnswerByte = 8
	bytesPerYAMLMark   = 300
)

// maxItem bounds a line, a JSON string and a decision of CrowdSec.
const maxItem = 1 << 20

// within returns how many units of that size fit the budget, up to most.
func (f *Follower) within(most int, bytesEach int64) int {
	if f.Budget != nil {
		if budget := f.Budget(); budget > 0 {
			return int(min(int64(most), budget/bytesEach))
		}
	}
	return most
}

func tooManyNetworks(most int) error {
	if most < maxListNetworks {
		return fmt.Errorf("it lists more than %d networks, the limit for this node's memory", most)
	}
	return fmt.Errorf("it lists more than %d networks, which is the limit", most)
}

// boundedText reads a list of at most so many bytes. It keeps its error, because a parser would
// report only the half line before it.
type boundedText struct {
	from       io.Reader
	most, read int
	err        error
}

func (b *boundedText) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	n, err := b.from.Read(p)
	b.read += n
	switch {
	case b.read > b.most:
		b.err = fmt.Errorf("it is larger than %d KiB", b.most>>10)
	case err != nil && err != io.EOF:
		b.err = fmt.Errorf("read the list: %w", outgoing.Cause(err))
	}
	return n, cmp.Or(b.err, err)
}

// jsonStream is a decoder that buffers a bounded number of bytes for each token or value.
type jsonStream struct {
	*json.Decoder
	left *io.LimitedReader
}

var errNotJSON = errors.New("it is not valid JSON")

func newJSONStream(r io.Reader) jsonStream {
	left := &io.LimitedReader{R: r, N: maxItem}
	return jsonStream{json.NewDecoder(left), left}
}

// next returns a token, or io.EOF at the end of the text.
func (s jsonStream) next() (json.Token, error) {
	s.left.N = maxItem
	token, err := s.Token()
	if err != nil && (err != io.EOF || s.left.N == 0) {
		err = errNotJSON
	}
	return token, err
}

func (s jsonStream) decode(into any) error {
	s.left.N = maxItem
	return s.Decode(into)
}

// rest calls f for each item of the array or object that has just begun, and reads its end.
func (s jsonStream) rest(f func() error) error {
	for s.More() {
		if err := f(); err != nil {
			return err
		}
	}
	_, err := s.next()
	return err
}
