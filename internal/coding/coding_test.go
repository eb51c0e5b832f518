package coding

import (
	"bytes"
	"errors"
	"io"
	"math"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"github.com/klauspost/compress/zstd"
)

var names = []string{Zstd, Gzip}

func unpack(t testing.TB, name string, packed io.Reader, limit int64) ([]byte, error) {
	t.Helper()
	r, err := NewReader(name, packed, limit)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	return io.ReadAll(r)
}

func rows(length int) []byte {
	return bytes.Repeat([]byte(`{"meter":"m-17","units":"4"}`), length/28+1)[:length]
}

func TestTheChoiceFollowsTheWeights(t *testing.T) {
	for header, want := range map[string]string{
		"": "", "br": "", "identity": "", "gzip": Gzip, "X-GZIP": Gzip, "gzip, deflate, br, zstd": Zstd, "*": Zstd,
		"zstd;q=0, *": Gzip, "zstd ; Q=0.5, gzip;q=0.8": Gzip, "gzip;q=0": "", "*;q=0": "", "gzip;q=oops": "",
		"gzip;q=0.5, identity": "", "gzip, identity;q=0.5": Gzip, "gzip;q=0.5,": Gzip, "gzip;q=NaN": "",
	} {
		if got := Choose(header, names...); got != want {
			t.Errorf("%q: chose %q, want %q", header, got, want)
		}
	}
}

func TestTheLimitCountsUnpackedBytes(t *testing.T) {
	for _, name := range names {
		for _, length := range []int{0, 1, 5000, 3 << 20} {
			synctest.Test(t, func(t *testing.T) { // the encoders pass from bubble to bubble
				body := rows(length)
				packed := Pack(name, body)
				got, err := unpack(t, name, bytes.NewReader(packed), int64(length))
				if err != nil || !bytes.Equal(got, body) {
					t.Fatalf("%s, %d bytes: got %d, %v", name, length, len(got), err)
				}
				if length == 0 {
					return
				}
				got, err = unpack(t, name, bytes.NewReader(packed), int64(length-1))
				if _, tooLong := errors.AsType[*TooLongError](err); !tooLong || len(got) >= length {
					t.Errorf("%s, %d bytes over the limit: got %d, %v", name, length, len(got), err)
				}
			})
		}
	}
}

func TestABodyThatIsCutIsAnError(t *testing.T) {
	broken := errors.New("the link broke")
	for _, name := range names {
		packed := Pack(name, rows(5000))
		for length := 1; length < len(packed); length++ {
			if _, err := unpack(t, name, bytes.NewReader(packed[:length]), 5000); err == nil {
				t.Errorf("%s: %d of %d bytes passed", name, length, len(packed))
			}
			failing := io.MultiReader(bytes.NewReader(packed[:length]), iotest.ErrReader(broken))
			if _, err := unpack(t, name, failing, 5000); !errors.Is(err, broken) {
				t.Errorf("%s after %d bytes: %v", name, length, err)
			}
		}
	}
}

func TestEachPieceOfAStreamCanBeReadAtOnce(t *testing.T) {
	for _, name := range names {
		var wire bytes.Buffer // a reader that looks beyond a piece finds the end, and fails
		r, _ := NewReader(name, &wire, math.MaxInt64)
		stream := NewStream(name)
		for _, length := range []int{3, 70_000, 1, 400} {
			wire.Write(stream.Pack(rows(length)))
			got := make([]byte, length)
			if _, err := io.ReadFull(r, got); err != nil || !bytes.Equal(got, rows(length)) {
				t.Fatalf("%s, a piece of %d bytes: %v", name, length, err)
			}
		}
		wire.Write(stream.End())
		if rest, err := io.ReadAll(r); err != nil || len(rest) > 0 {
			t.Errorf("%s: the end gave %q, %v", name, rest, err)
		}
	}
}

func TestPaddingLargeWindowsAndUnknownCodingsAreRefused(t *testing.T) {
	for _, name := range names {
		padding := bytes.Repeat(Pack(name, nil), packedSlack/4)
		if _, err := unpack(t, name, bytes.NewReader(padding), math.MaxInt64); !errors.Is(err, errPadded) {
			t.Errorf("%s: padding gave %v", name, err)
		}
	}
	wide := "\x28\xb5\x2f\xfd\x00\x70\x09\x00\x00x" // one byte, with a window of 16 MiB
	if _, err := unpack(t, Zstd, strings.NewReader(wide), 10); !errors.Is(err, zstd.ErrWindowSizeExceeded) {
		t.Errorf("a large window gave %v", err)
	}
	if _, err := NewReader("gzip, br", nil, 10); !errors.Is(err, ErrUnknown) {
		t.Errorf("two codings gave %v", err)
	}
}

func FuzzReader(f *testing.F) {
	for _, name := range names {
		f.Add(name == Zstd, Pack(name, rows(300)))
	}
	f.Fuzz(func(t *testing.T, isZstd bool, packed []byte) {
		name := Gzip
		if isZstd {
			name = Zstd
		}
		if got, _ := unpack(t, name, bytes.NewReader(packed), 1000); len(got) > 1000 {
			t.Errorf("got %d bytes", len(got))
		}
	})
}
