package journal

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
)

const (
	plainMagic      = "TVPLAIN1"
	plainHeaderSize = 24
	recordHeader    = 8
)

// A plain file holds a segment while it is filled: records one behind the other.
//
// The slice ends has its full length from the beginning. The writer fills it. Readers
// look only at elements below the sequence's published count, and the atomic load of
// that count orders them after the writer.
type plain struct {
	file  storage
	name  string // relative to the journal, for errors
	first uint64
	ends  []uint32 // ends[i] is the file offset behind record i of the segment
	used  int      // number of records written; only the writer uses it
	buf   []byte   // scratch memory of the writer
}

func plainHeader(kind byte, first uint64) []byte {
	h := make([]byte, 0, plainHeaderSize)
	h = append(h, plainMagic...)
	h = order.AppendUint64(h, uint64(kind))
	return order.AppendUint64(h, first)
}

func createPlain(how access, path, name string, kind byte, first, records uint64) (*plain, error) {
	f, err := how.openFile(path, os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return nil, err
	}
	if _, err := f.WriteAt(plainHeader(kind, first), 0); err != nil {
		f.Close()
		return nil, err
	}
	return &plain{file: f, name: name, first: first, ends: make([]uint32, records)}, nil
}

// openPlain reads and checks the first want records of an existing file. It ignores the
// rest of the file.
func openPlain(f storage, name string, kind byte, first, records uint64, want int) (*plain, error) {
	p := &plain{file: f, name: name, first: first, ends: make([]uint32, records)}
	r := bufio.NewReaderSize(io.NewSectionReader(f, 0, 1<<62), 1<<20)
	header := make([]byte, plainHeaderSize)
	if _, err := io.ReadFull(r, header); err != nil {
		return nil, p.damaged(0, "the header is cut short", err)
	}
	if string(header) != string(plainHeader(kind, first)) {
		return nil, p.damaged(0, "the header belongs to another segment", nil)
	}
	end := uint32(plainHeaderSize)
	var record []byte
	for i := range want {
		var err error
		if record, err = p.scan(r, i, record); err != nil {
			return nil, err
		}
		end += uint32(recordHeader + len(record))
		p.ends[i] = end
	}
	p.used = want
	return p, nil
}

// scan reads record i of the segment from r into buf.
func (p *plain) scan(r io.Reader, i int, buf []byte) ([]byte, error) {
	var head [recordHeader]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, p.damaged(i, "the file ends before the record", err)
	}
	n := order.Uint32(head[:])
	if n > MaxRecord {
		return nil, p.damaged(i, "the length of the record is invalid", nil)
	}
	if cap(buf) < int(n) {
		buf = make([]byte, MaxRecord)
	}
	buf = buf[:n]
	if _, err := io.ReadFull(r, buf); err != nil {
		return nil, p.damaged(i, "the file ends within the record", err)
	}
	if order.Uint32(head[4:]) != p.sum(i, head[:4], buf) {
		return nil, p.damaged(i, "the record's checksum is wrong", nil)
	}
	return buf, nil
}

// sum returns the checksum of a record. It covers the record's number, so that a record
// in another's place is detected.
func (p *plain) sum(i int, length, record []byte) uint32 {
	var number [8]byte
	order.PutUint64(number[:], p.first+uint64(i))
	return checksum(number[:], length, record)
}

// end returns the offset behind record i, or behind the header for i = -1.
func (p *plain) end(i int) int64 {
	if i < 0 {
		return plainHeaderSize
	}
	return int64(p.ends[i])
}

// append writes records behind the existing ones, with one write call. The caller has
// checked that they fit.
func (p *plain) append(records [][]byte) error {
	size := 0
	for _, record := range records {
		size += recordHeader + len(record)
	}
	p.buf = slices.Grow(p.buf[:0], size)
	start := p.end(p.used - 1)
	for k, record := range records {
		head := len(p.buf)
		p.buf = order.AppendUint32(p.buf, uint32(len(record)))
		p.buf = order.AppendUint32(p.buf, p.sum(p.used+k, p.buf[head:], record))
		p.buf = append(p.buf, record...)
		p.ends[p.used+k] = uint32(start) + uint32(len(p.buf))
	}
	if _, err := p.file.WriteAt(p.buf, start); err != nil {
		return fmt.Errorf("append to %s: %w", p.name, err)
	}
	p.used += len(records)
	return nil
}

// read returns the records [lo, hi) of the segment as one block. It reuses the memory
// of the block done.
func (p *plain) read(done block, lo, hi int) (block, error) {
	start, end := p.end(lo-1), p.end(hi-1)
	data := sized(done.data, int(end-start))
	if _, err := p.file.ReadAt(data, start); err != nil {
		if errors.Is(err, os.ErrClosed) {
			return block{}, ErrClosed
		}
		return block{}, p.damaged(lo, "the record cannot be read", err)
	}
	b := block{data: data, spans: sized(done.spans, hi-lo)[:0]}
	at := 0
	for i := lo; i < hi; i++ {
		next := int(p.end(i) - start)
		head, record := data[at:at+recordHeader], data[at+recordHeader:next]
		if int(order.Uint32(head)) != len(record) || order.Uint32(head[4:]) != p.sum(i, head[:4], record) {
			return block{}, p.damaged(i, "the record's checksum is wrong", nil)
		}
		b.spans = append(b.spans, span{uint32(at + recordHeader), uint32(next)})
		at = next
	}
	return b, nil
}

func (p *plain) damaged(i int, what string, cause error) error {
	return (&DamagedError{File: p.name, Problem: what, Index: p.first + uint64(i), Err: cause}).orAccess()
}
