package intervals

import (
	"bytes"
	"fmt"
	"io"
)

// LimitedReader reads a file and fails before a parser has to keep too much of it in memory.
// It limits the whole file, or all files of an archive together, to [MaxBytes]. It limits
// each element to [MaxLineBytes]; by format, an element is a line, a CSV record or an XML
// element.
type LimitedReader struct {
	input     io.Reader
	bytesRead *int // over all files of an archive
	kind      string
	length    int // of the current element so far
	// elementEnd returns the index at which the current element ends in the data just
	// read, or -1.
	elementEnd func(data []byte) int
}

// LimitLines returns a reader that limits the length of each line.
func (b *Builder) LimitLines(input io.Reader) *LimitedReader {
	return &LimitedReader{input: input, bytesRead: &b.bytesRead, kind: "a line", elementEnd: func(data []byte) int { return bytes.IndexByte(data, '\n') }}
}

// LimitRecords returns a reader that limits the length of each CSV record. A record spans
// several lines if a quoted field contains line breaks.
func (b *Builder) LimitRecords(input io.Reader) *LimitedReader {
	quoted := false
	return &LimitedReader{input: input, bytesRead: &b.bytesRead, kind: "a record", elementEnd: func(data []byte) int {
		for from := 0; ; {
			at := bytes.IndexByte(data[from:], '\n')
			line := data[from:]
			if at >= 0 {
				line = line[:at]
			}
			quoted = quoted != (bytes.Count(line, quote)%2 == 1)
			switch {
			case at < 0:
				return -1
			case !quoted:
				return from + at
			}
			from += at + 1
		}
	}}
}

var quote = []byte{'"'}

// LimitElements returns a reader that limits the length of each XML element. The parser
// calls [LimitedReader.NextElement] after every element.
func (b *Builder) LimitElements(input io.Reader) *LimitedReader {
	return &LimitedReader{input: input, bytesRead: &b.bytesRead, kind: "an element", elementEnd: func([]byte) int { return -1 }}
}

// NextElement starts a new element. Data that the parser has buffered ahead counts as part
// of the previous one.
func (r *LimitedReader) NextElement() { r.length = 0 }

func (r *LimitedReader) Read(p []byte) (int, error) {
	n, err := r.input.Read(p)
	*r.bytesRead += n
	if *r.bytesRead > MaxBytes {
		return 0, fmt.Errorf("the file is larger than %d bytes, including packed content: split it", MaxBytes)
	}
	for rest := p[:n]; ; {
		at := r.elementEnd(rest)
		if at < 0 {
			r.length += len(rest)
			break
		}
		if r.length+at > MaxLineBytes {
			r.length += at
			break
		}
		r.length, rest = 0, rest[at+1:]
	}
	if r.length > MaxLineBytes {
		return 0, fmt.Errorf("%s is longer than %d bytes", r.kind, MaxLineBytes)
	}
	return n, err
}
