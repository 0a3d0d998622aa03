package coding

import (
	"encoding/hex"
	"math/rand/v2"
	"testing"
)

func TestChoose(t *testing.T) {
	all := []Coding{Zstd, Brotli, Gzip}
	for accept, want := range map[string]Coding{
		"": Identity, "gzip": Gzip, "X-GZIP": Gzip, "gzip, br": Brotli, "gzip;q=1.0, br;q=0.9": Gzip, "*": Zstd, "*;q=0": Identity, "*;q=0.1, zstd;q=0": Brotli,
		"deflate": Identity, "identity": Identity, "identity;q=0.5, gzip;q=0.4": Identity, "identity;q=0, gzip;q=0.001": Gzip, "identity, gzip": Gzip,
		"gzip;q=0": Identity, "gzip; Q=0.000 , br ; q=0.8": Brotli, "gzip;q=x": Gzip, ",, ,gzip": Gzip, "gzipped": Identity, "br;level=1;q=0": Identity,
	} {
		if got := ParseAccept([]byte(accept)).Choose(all); got != want {
			t.Errorf("%q: %v, want %v", accept, got, want)
		}
	}
	if got := ParseAccept([]byte("br, gzip")).Choose([]Coding{Gzip}); got != Gzip {
		t.Errorf("of gzip alone: %v", got)
	}
}

func TestGains(t *testing.T) {
	for kind, want := range map[string]bool{
		"text/html; charset=utf-8": true, "TEXT/CSS": true, "application/json ;x=y": true, "image/svg+xml": true, "application/problem+JSON": true,
		"image/png": false, "application/grpc": false, "application/octet-stream": false, "text": false, "": false, "video/mp4; codecs=text/html": false,
	} {
		if Gains(kind) != want || Gains([]byte(kind)) != want {
			t.Errorf("%q: want %v", kind, want)
		}
	}
}

func TestAnEncoderComesBackClean(t *testing.T) {
	var p Pool
	var lent []*Encoder
	for range 2 {
		lent = append(lent, p.Get(Gzip))
	}
	lent[0].Encode([]byte("half a body"))
	for _, e := range lent {
		p.Put(e)
	}
	first, second := p.Get(Gzip), p.Get(Gzip)
	for _, e := range []*Encoder{first, second} {
		e.Encode([]byte("a whole body"))
		e.Finish()
	}
	if string(first.Out) != string(second.Out) || len(first.Out) == 0 {
		t.Errorf("%q and %q", first.Out, second.Out)
	}
}

func TestAPoolKeepsTheEncodersThatPeaksNeed(t *testing.T) {
	var p Pool
	peak := func(bodies int) (made int) {
		var lent []*Encoder
		for range bodies {
			if !p.Has(Gzip) {
				made++
			}
			lent = append(lent, p.Get(Gzip))
		}
		for _, e := range lent {
			p.Put(e)
		}
		return made
	}
	for i, c := range []struct{ bodies, made, kept int }{
		{30, 30, 30}, {30, 0, 30}, {20, 0, 20}, {21, 1, 21}, {0, 0, keepEncoders}, {1, 0, keepEncoders},
	} {
		made := peak(c.bodies)
		p.Shrink()
		if kept := len(p.free[Gzip]); made != c.made || kept != c.kept || p.HasSurplus() != (kept > keepEncoders) {
			t.Errorf("peak %d: %d are made and %d kept, want %+v", i, made, kept, c)
		}
	}
}

func TestZstdShortensTextWithoutRepetitions(t *testing.T) {
	ids := make([]byte, 2500)
	_, _ = rand.NewChaCha8([32]byte{}).Read(ids)
	e := new(Pool).Get(Zstd)
	e.Encode(hex.AppendEncode(nil, ids))
	e.Finish()
	if len(e.Out) > 3000 {
		t.Errorf("5,000 digits take %d bytes", len(e.Out))
	}
}
