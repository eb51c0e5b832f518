package row

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"strings"
	"testing"

	"lukechampine.com/uint128"
)

// sample has a field of every kind.
type sample struct {
	tag         uint8
	hash        [2]byte
	small       uint32
	large       uint64
	signed      int64
	amount      uint128.Uint128
	flag        bool
	short, long string
	blob        []byte
	list        []uint8
	until       int64
	fresh       bool
}

func (s *sample) code(c *Coder) {
	c.U8(&s.tag)
	c.Bytes(s.hash[:])
	c.U32(&s.small)
	c.U64(&s.large)
	c.I64(&s.signed)
	c.Amount(&s.amount)
	c.Flag(&s.flag)
	c.ShortText(&s.short)
	c.Text(&s.long)
	c.Blob(&s.blob)
	Each(c, Short, &s.list, 3, c.U8)
	c.Tail(func() { c.I64(&s.until); c.Flag(&s.fresh) })
}

func (s *sample) row() []byte {
	var c Coder
	s.code(&c)
	return c.Row()
}

func read(row []byte) (s sample, err error) {
	c := Read(row)
	s.code(&c)
	return s, c.End()
}

func example() sample {
	return sample{7, [2]byte{0xaa, 0xbb}, 1, 2, -2, uint128.New(4, 3), true, "ab", "c", []byte{0xff}, []uint8{5, 6}, 0, false}
}

const (
	fixed  = "07" + "aabb" + "00000001" + "0000000000000002" + "fffffffffffffffe" + "00000000000000030000000000000004"
	texts  = "026162" + "000163" + "0001ff"
	golden = fixed + "01" + texts + "020506"
)

func unhex(t testing.TB, text string) []byte {
	t.Helper()
	row, err := hex.DecodeString(text)
	if err != nil {
		t.Fatal(err)
	}
	return row
}

func TestGolden(t *testing.T) {
	for tail, edit := range map[string]func(*sample){
		"":                   func(*sample) {},
		"000000000000000900": func(s *sample) { s.until = 9 },
		"000000000000000001": func(s *sample) { s.fresh = true },
	} {
		s := example()
		edit(&s)
		if got := hex.EncodeToString(s.row()); got != golden+tail {
			t.Errorf("the row is\n%s, want\n%s", got, golden+tail)
		}
		if got, err := read(unhex(t, golden+tail)); err != nil || !reflect.DeepEqual(got, s) {
			t.Errorf("read %+v, %v; want %+v", got, err, s)
		}
	}
}

func TestRefusals(t *testing.T) {
	for _, tt := range []struct{ row, want string }{
		{fixed + "02" + texts + "00", "2 is neither true nor false"},
		{fixed + "02", "2 is neither true nor false"}, // the first error stays
		{fixed + "01" + texts + "03050607", ""},
		{fixed + "01" + texts + "0405060708", "a list of 4 exceeds the limit of 3"},
		{golden + "000000000000000000", "the row ends with a tail of zeros"},
		{golden + "0000000000000009", "the row is incomplete"},
		{golden + "0000000000000009000000", "the row has 2 extra bytes"},
	} {
		if _, err := read(unhex(t, tt.row)); (err == nil) != (tt.want == "") || err != nil && err.Error() != tt.want {
			t.Errorf("%s: got %v, want %q", tt.row, err, tt.want)
		}
	}
	whole := unhex(t, golden)
	for n := range whole {
		if _, err := read(whole[:n]); err == nil || err.Error() != "the row is incomplete" {
			t.Errorf("with %d of %d bytes: %v", n, len(whole), err)
		}
	}
}

func TestReaderReadsZerosAfterAnError(t *testing.T) {
	c, first := Read(unhex(t, golden)), errors.New("first")
	c.Fail(first)
	c.Require(false, "second")
	var s sample
	if s.code(&c); !errors.Is(c.End(), first) || c.More(true) || !bytes.Equal(s.row(), new(sample).row()) {
		t.Errorf("read %+v, %v", s, c.Err())
	}
}

func TestLongestTexts(t *testing.T) {
	s := example()
	s.short, s.long, s.blob = strings.Repeat("s", 255), strings.Repeat("l", 65_535), make([]byte, 256)
	if got, err := read(s.row()); err != nil || !reflect.DeepEqual(got, s) {
		t.Errorf("read texts of %d, %d and %d bytes, %v", len(got.short), len(got.long), len(got.blob), err)
	}
}

// The caller may reuse the memory of a row that was read.
func TestValuesShareNothingWithTheRow(t *testing.T) {
	row := unhex(t, golden)
	s, err := read(row)
	if clear(row); err != nil || !reflect.DeepEqual(s, example()) {
		t.Errorf("read %+v, %v", s, err)
	}
}

func TestWriter(t *testing.T) {
	c, s := Write([]byte{0xee}), example()
	if s.code(&c); hex.EncodeToString(c.Row()) != "ee"+golden || c.Reading() || !c.More(true) || c.More(false) {
		t.Errorf("appended %x", c.Row())
	}
	if allocations := testing.AllocsPerRun(10, func() { c.Begin(1, 2); s.code(&c) }); allocations != 0 || hex.EncodeToString(c.Row()) != "0102"+golden {
		t.Errorf("the next row is %x, with %v allocations", c.Row(), allocations)
	}
}

// Several goroutines may write the same values. The race detector finds a writer that stores into them.
func TestWritingOnlyReads(t *testing.T) {
	s, other := example(), make(chan []byte)
	go func() { other <- s.row() }()
	if row := s.row(); !bytes.Equal(row, <-other) || !reflect.DeepEqual(s, example()) {
		t.Errorf("after writing, the values are %+v", s)
	}
}

// FuzzRead checks that values have one encoding: a row that is read without an error is written again byte for byte.
func FuzzRead(f *testing.F) {
	for _, tail := range []string{"", "00", "000000000000000000", "000000000000000901"} {
		f.Add(unhex(f, golden+tail))
	}
	f.Fuzz(func(t *testing.T, row []byte) {
		if s, err := read(row); err == nil && !bytes.Equal(s.row(), row) {
			t.Fatalf("read %x, but wrote %x", row, s.row())
		}
	})
}
