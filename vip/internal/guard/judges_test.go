package guard

import (
	"os"
	"path/filepath"
	"testing"
)

func TestGenerationOfAnOlderGuardIsRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pair.json")
	if n, err := PairGeneration(path); err != nil || n != 0 {
		t.Errorf("of no file: %v, %v", n, err)
	}
	if err := os.WriteFile(path, []byte(`{"generation":7}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if n, err := PairGeneration(path); err != nil || n != 7 {
		t.Errorf("got %v, %v, want 7", n, err)
	}
	if err := os.WriteFile(path, []byte("7"), 0o600); err != nil {
		t.Fatal(err)
	}
	if n, err := PairGeneration(path); err == nil {
		t.Errorf("of a damaged file: %v", n)
	}
}

func TestEchoIsReadAsItWasSent(t *testing.T) {
	for _, six := range []bool{false, true} {
		b := packEcho(nil, six, 4711, 1234)
		if _, ok := parseEcho(b, six, 4711); ok {
			t.Error("a request passes for its reply")
		}
		b[0] = echoReply6
		if !six {
			b[0] = echoReply4
			b = append(make([]byte, 20), b...)
			b[0] = 0x45
		}
		if at, ok := parseEcho(b, six, 4711); !ok || at != 1234 {
			t.Errorf("six %v: got %d, %v, want 1234", six, at, ok)
		}
		if _, ok := parseEcho(b, six, 4712); ok {
			t.Error("a response to a former life is taken")
		}
		for n := range b {
			parseEcho(b[:n], six, 4711)
		}
	}
}

func FuzzEcho(f *testing.F) {
	f.Add(append([]byte{0x45, 19: 0}, packEcho(nil, false, 1, 2)...), false)
	f.Add(packEcho(nil, true, 1, 2), true)
	f.Fuzz(func(t *testing.T, b []byte, six bool) { parseEcho(b, six, 1) })
}
