package coding

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"sync"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/zstd"
)

const (
	// packWindow is how far back the zstd encoder looks. A larger window gains little on JSON, and costs both sides memory.
	packWindow = 1 << 20
	// deflateLevel is the library's default.
	deflateLevel = 5
)

// The pools hold idle encoders. These use no goroutine and no channel, so they may pass between synctest bubbles.
var (
	zstdEncoders = sync.Pool{New: func() any {
		return must(zstd.NewWriter(nil,
			zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(packWindow), zstd.WithZeroFrames(true)))
	}}
	deflateEncoders = sync.Pool{New: func() any { return must(flate.NewWriter(nil, deflateLevel)) }}
)

// check panics on an error that only a wrong constant can cause: the encoders write to memory.
func check(err error) {
	if err != nil {
		panic("coding: " + err.Error())
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// Pack returns a body in a coding, which must be [Zstd] or [Gzip].
func Pack(name string, body []byte) []byte {
	s := NewStream(name)
	return append(s.Pack(body), s.End()...)
}

// A Stream packs a body piece by piece. The peer can unpack each piece as soon as it has arrived.
//
// With gzip the pieces form one member. With zstd each piece is a frame, and some readers stop after the first frame.
// So prefer gzip for peers that do not use [NewReader].
type Stream struct {
	name   string
	begun  bool
	sum    uint32 // of the unpacked bytes, for gzip
	length uint32 // modulo 2³², for gzip
}

// NewStream returns a stream in a coding, which must be [Zstd] or [Gzip].
func NewStream(name string) *Stream {
	if name != Zstd && name != Gzip {
		panic("coding: cannot pack with " + name)
	}
	return &Stream{name: name}
}

// The fixed parts of a gzip member (RFC 1952): a header without name and time, and an empty last block.
const (
	gzipHeader = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff"
	lastBlock  = "\x03\x00"
)

// Pack returns the bytes to send for the next piece.
func (s *Stream) Pack(piece []byte) []byte {
	var packed bytes.Buffer
	if s.name == Zstd {
		writeFrame(&packed, piece)
	} else {
		if !s.begun {
			packed.WriteString(gzipHeader)
		}
		writeBlocks(&packed, piece)
		s.sum = crc32.Update(s.sum, crc32.IEEETable, piece)
		s.length += uint32(len(piece)) //nolint:gosec // the format wants the remainder
	}
	s.begun = true
	return packed.Bytes()
}

// End returns the last bytes to send.
func (s *Stream) End() []byte {
	var end []byte
	if !s.begun {
		end = s.Pack(nil)
	}
	if s.name == Zstd {
		return end
	}
	end = append(end, lastBlock...)
	end = binary.LittleEndian.AppendUint32(end, s.sum)
	return binary.LittleEndian.AppendUint32(end, s.length)
}

// writeFrame writes one zstd frame. It states its length, so that a reader takes no larger window than it needs.
func writeFrame(packed *bytes.Buffer, piece []byte) {
	encoder := zstdEncoders.Get().(*zstd.Encoder)
	defer zstdEncoders.Put(encoder)
	encoder.ResetContentSize(packed, int64(len(piece)))
	must(encoder.Write(piece))
	check(encoder.Close())
}

// writeBlocks writes deflate blocks that end at a byte, and refer to nothing before them.
func writeBlocks(packed *bytes.Buffer, piece []byte) {
	encoder := deflateEncoders.Get().(*flate.Writer)
	defer deflateEncoders.Put(encoder)
	encoder.Reset(packed)
	must(encoder.Write(piece))
	check(encoder.Flush())
}
