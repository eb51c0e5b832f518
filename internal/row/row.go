// Package row encodes and decodes the rows of the state image.
//
// One function describes a row for both directions, so they cannot differ. Integers are big-endian.
// Writing never changes the values, since the image of a copy shares them with the live state.
package row

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"lukechampine.com/uint128"
)

// Coder writes rows, or reads one. A reader keeps its first error and reads zeros from then on, so
// only the end of a row needs a check. The zero value is a writer.
type Coder struct {
	bytes   []byte // written so far, or left to read
	reading bool
	err     error
}

// Read returns a coder that reads a row.
func Read(row []byte) Coder { return Coder{bytes: row, reading: true} }

// Write returns a coder that appends to a row.
func Write(row []byte) Coder { return Coder{bytes: row} }

// Begin starts to write a row with these bytes, in the memory of the previous row.
func (c *Coder) Begin(first ...byte) { c.bytes = append(c.bytes[:0], first...) }

// Row returns the bytes that were written since Begin.
func (c *Coder) Row() []byte { return c.bytes }

// Reading reports whether the coder reads.
func (c *Coder) Reading() bool { return c.reading }

// Fail records an error, unless there is an earlier one.
func (c *Coder) Fail(err error) {
	if c.err == nil {
		c.err = err
	}
}

// Require records an error unless a condition holds.
func (c *Coder) Require(ok bool, otherwise string) {
	if !ok {
		c.Fail(errors.New(otherwise))
	}
}

// Err returns the first error.
func (c *Coder) Err() error { return c.err }

// End returns the first error of a reader, or one if bytes are left.
func (c *Coder) End() error {
	if c.err == nil && len(c.bytes) > 0 {
		c.err = fmt.Errorf("the row has %d extra bytes", len(c.bytes))
	}
	return c.err
}

// next returns the next bytes of the row, which a writer fills. After an error, a reader gets zeros.
func (c *Coder) next(n int) []byte {
	if !c.reading {
		start := len(c.bytes)
		if cap(c.bytes)-start < n {
			c.bytes = slices.Grow(c.bytes, n)
		}
		c.bytes = c.bytes[:start+n]
		return c.bytes[start:]
	}
	if c.Require(len(c.bytes) >= n, "the row is incomplete"); c.err != nil {
		return make([]byte, n)
	}
	taken := c.bytes[:n]
	c.bytes = c.bytes[n:]
	return taken
}

// Bytes codes bytes of a fixed length.
func (c *Coder) Bytes(v []byte) {
	if c.reading {
		copy(v, c.next(len(v)))
	} else {
		c.bytes = append(c.bytes, v...)
	}
}

// U8 codes one byte.
func (c *Coder) U8(v *uint8) {
	if c.reading {
		*v = c.next(1)[0]
	} else {
		c.bytes = append(c.bytes, *v)
	}
}

// U32 codes numbers of four bytes.
func (c *Coder) U32(vs ...*uint32) {
	for _, v := range vs {
		if c.reading {
			*v = binary.BigEndian.Uint32(c.next(4))
		} else {
			c.bytes = binary.BigEndian.AppendUint32(c.bytes, *v)
		}
	}
}

// U64 codes numbers of eight bytes. They are most of an image, so it takes the bytes for all of them at once.
func (c *Coder) U64(vs ...*uint64) {
	bytes := c.next(8 * len(vs))
	for i, v := range vs {
		if c.reading {
			*v = binary.BigEndian.Uint64(bytes[8*i:])
		} else {
			binary.BigEndian.PutUint64(bytes[8*i:], *v)
		}
	}
}

// I64 codes signed numbers of eight bytes.
func (c *Coder) I64(vs ...*int64) {
	for _, v := range vs {
		if c.reading {
			*v = int64(binary.BigEndian.Uint64(c.next(8)))
		} else {
			c.bytes = binary.BigEndian.AppendUint64(c.bytes, uint64(*v))
		}
	}
}

// Amount codes numbers of 16 bytes.
func (c *Coder) Amount(vs ...*uint128.Uint128) {
	bytes := c.next(16 * len(vs))
	for i, v := range vs {
		if c.reading {
			*v = uint128.FromBytesBE(bytes[16*i:])
		} else {
			v.PutBytesBE(bytes[16*i:])
		}
	}
}

// Flag codes each value as a byte 0 or 1.
func (c *Coder) Flag(vs ...*bool) {
	for _, v := range vs {
		var n uint8
		if *v {
			n = 1
		}
		if c.U8(&n); n > 1 {
			c.Fail(fmt.Errorf("%d is neither true nor false", n))
		}
		if c.reading {
			*v = n == 1
		}
	}
}

// Width is the number of bytes that hold a length.
type Width uint8

// The widths of lengths.
const (
	Short Width = 1
	Long  Width = 2
)

// Len codes a length and returns it. A reader ignores n.
func (c *Coder) Len(w Width, n int) int {
	var high, low uint8
	if !c.reading {
		high, low = uint8(n>>8), uint8(n)
	}
	if w == Long {
		c.U8(&high)
	}
	c.U8(&low)
	return int(high)<<8 | int(low)
}

// Text codes strings, each behind two bytes with its length.
func (c *Coder) Text(vs ...*string) { c.text(Long, vs) }

// ShortText codes strings, each behind one byte with its length.
func (c *Coder) ShortText(vs ...*string) { c.text(Short, vs) }

func (c *Coder) text(w Width, vs []*string) {
	for _, v := range vs {
		if c.reading {
			*v = string(c.next(c.Len(w, 0)))
			continue
		}
		if w == Long {
			c.bytes = append(c.bytes, uint8(len(*v)>>8))
		}
		c.bytes = append(c.bytes, uint8(len(*v)))
		c.bytes = append(c.bytes, *v...)
	}
}

// Blob codes bytes like a text.
func (c *Coder) Blob(vs ...*[]byte) {
	for _, v := range vs {
		if n := c.Len(Long, len(*v)); c.reading {
			*v = make([]byte, n)
		}
		c.Bytes(*v)
	}
}

// Each codes a list behind its length. Nil and empty are the same.
func Each[T any](c *Coder, w Width, list *[]T, most int, one func(*T)) {
	n := c.Len(w, len(*list))
	if c.reading && n > most {
		c.Fail(fmt.Errorf("a list of %d exceeds the limit of %d", n, most))
	}
	for i := 0; i < n && (!c.reading || c.err == nil); i++ {
		if c.reading {
			*list = append(*list, *new(T))
		}
		one(&(*list)[i])
	}
}

// More reports whether the row goes on. A writer returns has.
func (c *Coder) More(has bool) bool {
	if c.reading {
		return c.err == nil && len(c.bytes) > 0
	}
	return has
}

// Tail codes the fields that newer rules added at the end of a row. They are written only if one of them is not
// zero, so that older states keep their digest. A reader refuses a tail of zeros.
func (c *Coder) Tail(fields func()) {
	start, left := len(c.bytes), c.bytes
	if !c.More(true) {
		return
	}
	fields()
	if c.reading {
		c.Require(!allZero(left[:start-len(c.bytes)]), "the row ends with a tail of zeros")
	} else if allZero(c.bytes[start:]) {
		c.bytes = c.bytes[:start]
	}
}

func allZero(bytes []byte) bool {
	return !slices.ContainsFunc(bytes, func(b byte) bool { return b != 0 })
}
