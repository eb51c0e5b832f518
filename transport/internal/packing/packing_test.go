package packing

import (
	"bytes"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/internal/coding"
)

func lines(n int) []byte { return bytes.Repeat([]byte(`{"line":7,"code":"Accepted"}`+"\n"), n) }

func unpacked(t *testing.T, w *httptest.ResponseRecorder) io.Reader {
	t.Helper()
	r, err := coding.NewReader(w.Result().Header.Get("Content-Encoding"), w.Body, math.MaxInt64)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestAnswersArePackedWhereItPays(t *testing.T) {
	noise := make([]byte, 8192)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	for _, c := range []struct {
		name, accepted string
		status         int
		writes         [][]byte
		want           string
	}{
		{"both", "gzip, zstd", 200, [][]byte{lines(100)}, coding.Zstd},
		{"gzip", "gzip", 200, [][]byte{lines(100)}, coding.Gzip},
		{"none", "", 200, [][]byte{lines(100)}, ""},
		{"unknown", "br", 200, [][]byte{lines(100)}, ""},
		{"short", "zstd", 200, [][]byte{lines(10)}, ""},
		{"empty", "zstd", 200, nil, ""},
		{"hashes", "zstd", 200, [][]byte{noise}, ""},
		{"error", "zstd", 404, [][]byte{lines(100)}, ""},
		{"long", "gzip, zstd", 200, [][]byte{lines(50_000)}, coding.Zstd},
		{"long and more", "gzip", 200, [][]byte{lines(50_000), lines(1), lines(50_000), lines(2)}, coding.Gzip},
		{"many writes", "gzip, zstd", 200, slices.Repeat([][]byte{lines(10)}, 3000), coding.Gzip},
	} {
		w := httptest.NewRecorder()
		a := New(1).Answer(w, c.accepted)
		a.Header().Set("Content-Type", "application/json")
		a.Header().Set("Vary", "Accept")
		a.WriteHeader(c.status)
		for _, p := range c.writes {
			if n, err := a.Write(p); n != len(p) || err != nil {
				t.Fatalf("%s: wrote %d, %v", c.name, n, err)
			}
		}
		a.Finish()
		header := w.Result().Header
		if got := header.Get("Content-Encoding"); got != c.want || w.Code != c.status {
			t.Errorf("%s: status %d in %q, want %q", c.name, w.Code, got, c.want)
		}
		if c.status == 200 && !slices.Equal(header.Values("Vary"), []string{"Accept", "Accept-Encoding"}) {
			t.Errorf("%s: Vary is %q", c.name, header.Values("Vary"))
		}
		if got, err := io.ReadAll(unpacked(t, w)); err != nil || !bytes.Equal(got, bytes.Join(c.writes, nil)) {
			t.Errorf("%s: got %d bytes, %v", c.name, len(got), err)
		}
	}
}

func TestAFlushDeliversAllThatWasWritten(t *testing.T) {
	for accepted, want := range map[string]string{"zstd, gzip": coding.Gzip, "zstd": coding.Zstd, "": ""} {
		w := httptest.NewRecorder()
		packer := New(1)
		a := packer.Answer(w, accepted)
		a.Header().Set("Content-Type", "text/event-stream")
		var r io.Reader
		for _, piece := range [][]byte{[]byte("id: 4\n\n"), lines(3000), lines(1)} {
			_, _ = a.Write(piece)
			if err := http.NewResponseController(a).Flush(); err != nil || !w.Flushed {
				t.Fatalf("%q: not flushed: %v", accepted, err)
			}
			if r == nil {
				r = unpacked(t, w)
			}
			got := make([]byte, len(piece))
			if _, err := io.ReadFull(r, got); err != nil || !bytes.Equal(got, piece) {
				t.Fatalf("%q: a piece of %d bytes: %v", accepted, len(piece), err)
			}
		}
		if got := w.Result().Header.Get("Content-Encoding"); got != want || len(packer.turns) != 1 {
			t.Errorf("%q: packed with %q; %d turns are free", accepted, got, len(packer.turns))
		}
	}
}

func TestAFixedBodyIsPackedOnce(t *testing.T) {
	fixed := NewFixed(lines(1000))
	for accepted, want := range map[string]string{"gzip, zstd": coding.Zstd, "gzip": coding.Gzip, "br": "", "": ""} {
		w := httptest.NewRecorder()
		a := New(1).Answer(w, accepted)
		a.Header().Set("Content-Type", "application/json")
		body := fixed.For(accepted, a.Header())
		if _, err := a.Write(body); err != nil {
			t.Fatal(err)
		}
		a.Finish()
		header := w.Result().Header
		if header.Get("Content-Encoding") != want || !slices.Equal(header.Values("Vary"), []string{"Accept-Encoding"}) {
			t.Errorf("%q: the header is %v, want the coding %q", accepted, header, want)
		}
		if got, err := io.ReadAll(unpacked(t, w)); err != nil || !bytes.Equal(got, lines(1000)) {
			t.Errorf("%q: got %d bytes, %v", accepted, len(got), err)
		}
		if again := fixed.For(accepted, header); &again[0] != &body[0] {
			t.Errorf("%q: the body was packed again", accepted)
		}
	}
}
