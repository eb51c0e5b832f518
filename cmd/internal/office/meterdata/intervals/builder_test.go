package intervals

import (
	"fmt"
	"io"
	"math/big"
	"strings"
	"testing"
	"time"
)

func TestBytesAreLimited(t *testing.T) {
	// To avoid reading a gigabyte, the count starts shortly below the limit. It continues
	// from one file of an archive to the next.
	b := &Builder{bytesRead: MaxBytes - 10}
	if n, err := b.LimitLines(strings.NewReader("12345")).Read(make([]byte, 9)); n != 5 || err != nil {
		t.Errorf("below the limit of bytes: %d, %v", n, err)
	}
	next := b.LimitRecords(strings.NewReader("12345\n"))
	if n, err := next.Read(make([]byte, 5)); n != 5 || err != nil {
		t.Errorf("at the limit of bytes: %d, %v", n, err)
	}
	if _, err := next.Read(make([]byte, 5)); err == nil || !strings.Contains(err.Error(), "larger than") {
		t.Errorf("above the limit of bytes: %v", err)
	}
}

// TestRecordsOverLines reads a record whose quoted field contains line breaks, below and
// above the limit of a record, in pieces of different sizes.
func TestRecordsOverLines(t *testing.T) {
	row := func(size int) string { return "\"a\"\"\",b\n\"" + strings.Repeat("x\n", size/2) + "\"\n1,2\n" }
	for size, fits := range map[int]bool{MaxLineBytes - 4: true, MaxLineBytes + 2: false} {
		for _, chunk := range []int{1, 7, 4096} {
			b := &Builder{}
			text := row(size) + "\"\n" // ends within quotes
			_, err := io.CopyBuffer(io.Discard, struct{ io.Reader }{b.LimitRecords(strings.NewReader(text))}, make([]byte, chunk))
			if (err == nil) != fits || !fits && !strings.Contains(err.Error(), "a record is longer than") {
				t.Errorf("%d bytes read %d at a time: %v", size, chunk, err)
			}
		}
	}
}

// TestManyQualityWords uses a new word for every value. Without the map of words, the time
// would grow with the square of the number of values.
func TestManyQualityWords(t *testing.T) {
	m := &Qualities{}
	for i := range 1 << 17 {
		if got, want := m.Index(fmt.Sprintf("w%d", i)), uint16(min(i, 1<<16-1)); got != want {
			t.Fatalf("word %d has the index %d, want %d", i, got, want)
		}
	}
	if m.Index("W7") != 7 || len(m.Words) != 1<<16 {
		t.Errorf("a known word has the index %d of %d", m.Index("W7"), len(m.Words))
	}
}

func TestAverageW(t *testing.T) {
	hour := time.Hour.Milliseconds()
	for _, c := range []struct {
		increase uint64
		ms       int64
		decimals int
		want     uint64
	}{
		{1000, hour, 3, 1000},
		{1, hour, 0, 1000},
		{1, hour / 2, 3, 2},
		{1, 24 * hour, 3, 1},
		{1_000_000_000, hour, 9, 1000},
		{100_000_000, hour, 8, 1000},
		{0, hour, 3, 0},
		{1 << 63, 1, 0, 1<<64 - 1},
		{1 << 63, 200 * 365 * 24 * hour, 9, 5264482},
	} {
		if got := averageW(c.ms, c.increase, c.decimals); got != c.want {
			t.Errorf("%d units of 10^-%d kWh in %d ms: %d W, want %d", c.increase, c.decimals, c.ms, got, c.want)
		}
	}
}

func TestMeterID(t *testing.T) {
	for name, want := range map[string]string{
		"B01":                   "b01",
		"10006414":              "m-10006414",
		" a/b c ":               "a-b-c",
		"_x.y-z":                "m-_x.y-z",
		"Zähler":                "z-hler",
		"Σπίτι":                 "m-0010f8b62d13",
		"\xff":                  "m--",
		strings.Repeat("a", 64): strings.Repeat("a", 64),
	} {
		if got, err := MeterID(name); got != want || err != nil {
			t.Errorf("MeterID(%q) = %q, %v, want %q", name, got, err, want)
		}
	}
	for _, name := range []string{"", " ", strings.Repeat("a", 65), strings.Repeat("1", 63)} {
		if got, err := MeterID(name); err == nil {
			t.Errorf("MeterID(%q) = %q, want an error", name, got)
		}
	}
}

func TestFormatExact(t *testing.T) {
	for want, r := range map[string]*big.Rat{
		"0": new(big.Rat), "0.25": big.NewRat(1, 4), "17": big.NewRat(17, 1), "0.666666666667": big.NewRat(2, 3), "0.5": new(big.Rat).Add(big.NewRat(1, 2), big.NewRat(1, 3_000_000_000_000_000)),
	} {
		if got := FormatExact(r); got != want {
			t.Errorf("%s is written %q, want %q", r, got, want)
		}
	}
}

func TestQualityWord(t *testing.T) {
	for text, want := range map[string]string{
		"": "", " ": "", "A": "a", "F14/76": "f14-76", "8": "q-8", "Zähler": "z-hler", "valid": "valid",
		strings.Repeat("9", 40): "q-" + strings.Repeat("9", 30),
	} {
		if got := QualityWord(text); got != want {
			t.Errorf("QualityWord(%q) = %q, want %q", text, got, want)
		}
	}
}
