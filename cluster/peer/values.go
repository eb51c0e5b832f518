package peer

import "fmt"

const (
	// maxValues is more than the numbers, names and texts in two messages with 64 entries each.
	maxValues = 4_096
	// maxValueBytes is more than the longest entry.
	maxValueBytes = 1 << 20
)

// values reads the MessagePack values in Raft's messages, but only how many they are and how long. A message to Raft is a
// byte for its type and one value, which contains others. After the message that announces a snapshot come the
// snapshot's bytes. An answer consists of values only.
type values struct {
	answers  bool
	count    uint64 // announced values since the last answer
	open     uint64 // values that are still to come
	skip     uint64 // bytes of a value that are still to come
	head     head   // of a value whose length is still to come
	length   uint64
	snapshot bool // the message announces a snapshot
}

// installSnapshot is the library's type of the message that announces a snapshot.
const installSnapshot = 2

// A head describes the rest of a value, given its first byte.
type head struct {
	length byte // bytes of a length
	more   byte // bytes besides those that the length counts
	each   byte // values for each element that the length counts; 0 if it counts bytes
}

// heads has the values that begin with the bytes from 0xc4 to 0xdf.
var heads = [...]head{
	{1, 0, 0}, {2, 0, 0}, {4, 0, 0}, // bytes
	{1, 1, 0}, {2, 1, 0}, {4, 1, 0}, // extensions
	{0, 4, 0}, {0, 8, 0}, // floats
	{0, 1, 0}, {0, 2, 0}, {0, 4, 0}, {0, 8, 0}, {0, 1, 0}, {0, 2, 0}, {0, 4, 0}, {0, 8, 0}, // integers
	{0, 2, 0}, {0, 3, 0}, {0, 5, 0}, {0, 9, 0}, {0, 17, 0}, // short extensions
	{1, 0, 0}, {2, 0, 0}, {4, 0, 0}, // texts
	{2, 0, 1}, {4, 0, 1}, {2, 0, 2}, {4, 0, 2}, // arrays and maps
}

// inSnapshot reports whether the next bytes belong to a snapshot.
func (v *values) inSnapshot() bool {
	return v.snapshot && v.open == 0 && v.skip == 0 && v.head.length == 0
}

// inMessage reports whether a message has begun and not ended.
func (v *values) inMessage() bool {
	return v.snapshot || v.open > 0 || v.skip > 0 || v.head.length > 0
}

// read returns an error as soon as the next bytes announce too much.
func (v *values) read(b []byte) error {
	for len(b) > 0 && !v.inSnapshot() {
		if v.skip > 0 {
			n := min(v.skip, uint64(len(b)))
			v.skip, b = v.skip-n, b[n:]
			continue
		}
		if v.next(b[0]); v.count > maxValues {
			return fmt.Errorf("more than %d values", maxValues)
		}
		if v.skip > maxValueBytes {
			return fmt.Errorf("a value of %d bytes", v.skip)
		}
		b = b[1:]
	}
	return nil
}

// next reads one byte that does not belong to the content of a value.
func (v *values) next(b byte) {
	switch {
	case v.head.length > 0:
		v.length = v.length<<8 | uint64(b)
		if v.head.length--; v.head.length == 0 {
			v.announce()
		}
	case v.open > 0:
		v.open--
		v.begin(b)
	case v.answers:
		v.begin(b)
	default:
		v.snapshot = b == installSnapshot
		v.expect(1)
	}
}

// begin reads the first byte of a value.
func (v *values) begin(b byte) {
	switch {
	case b < 0x80 || b >= 0xe0 || b >= 0xc0 && b < 0xc4: // small integers, nil and booleans
	case b < 0x90:
		v.expect(2 * uint64(b&0x0f))
	case b < 0xa0:
		v.expect(uint64(b & 0x0f))
	case b < 0xc0:
		v.skip = uint64(b & 0x1f)
	default:
		if v.head, v.length = heads[b-0xc4], 0; v.head.length == 0 {
			v.announce()
		}
	}
}

// announce is called when the length of a value is known.
func (v *values) announce() {
	if v.head.each > 0 {
		v.expect(v.length * uint64(v.head.each))
	} else {
		v.skip = v.length + uint64(v.head.more)
	}
}

func (v *values) expect(more uint64) {
	v.open += more
	v.count += more
}
