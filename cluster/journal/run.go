package journal

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"sort"
	"sync/atomic"
)

const (
	runMagic      = "TVINDEX1"
	runHeaderSize = 32
	runBlockSize  = 4096
	runRowSize    = 24
	runBlockRows  = (runBlockSize - 4) / runRowSize
)

// A run is an immutable file of index rows, sorted and without duplicates.
type run struct {
	file   *os.File // nil if it could not be opened
	path   string
	name   string // relative to the journal
	number uint64
	rows   uint64
	level  uint32
	blocks uint32
	sum    uint32
	first  []uint64 // the first eight key bytes of each block
	filter filter

	damage atomic.Pointer[DamagedError] // the first that was found
}

// remember keeps the first damage of the run, and returns the error.
func (r *run) remember(err error) error {
	if damage, damaged := errors.AsType[*DamagedError](err); damaged {
		r.damage.CompareAndSwap(nil, damage)
	}
	return err
}

func (r *run) close() error {
	if r.file == nil {
		return nil
	}
	return r.file.Close()
}

func (r *run) header() []byte {
	h := append(make([]byte, 0, runHeaderSize), runMagic...)
	h = order.AppendUint64(h, r.rows)
	h = order.AppendUint32(h, r.level)
	h = order.AppendUint32(h, r.blocks)
	return order.AppendUint64(h, uint64(len(r.filter)))
}

// trailer returns the bytes between the blocks and the checksum.
func (r *run) trailer() []byte {
	t := make([]byte, 0, 8*len(r.first)+len(r.filter)+4)
	for _, key := range r.first {
		t = order.AppendUint64(t, key)
	}
	return append(t, r.filter...)
}

// writeRun writes a run durably and opens it. The iterator next yields its rows, sorted
// and without duplicates; there are at most atMost rows.
func writeRun(path, name string, number uint64, level uint32, atMost uint64, next func() (row, bool, error)) (*run, error) {
	f, err := os.OpenFile(path+tempSuffix, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, err
	}
	r := &run{path: path, name: name, number: number, level: level, filter: newFilter(atMost)}
	if err := r.write(f, next); err != nil {
		f.Close()
		_ = os.Remove(f.Name()) // otherwise the next opening does
		return nil, fmt.Errorf("write %s: %w", name, err)
	}
	if err := commitFile(f, path); err != nil {
		return nil, fmt.Errorf("write %s: %w", name, err)
	}
	if r.file, err = os.Open(path); err != nil {
		return nil, err
	}
	return r, nil
}

func (r *run) write(f *os.File, next func() (row, bool, error)) error {
	w := bufio.NewWriterSize(f, 1<<20)
	// The numbers in the header are known only at the end, so zeros hold its place.
	if _, err := w.Write(make([]byte, runHeaderSize)); err != nil {
		return err
	}
	block := make([]byte, 0, runBlockSize)
	for {
		next, ok, err := next()
		if err != nil {
			return err
		}
		if !ok {
			break
		}
		r.filter.add(next.key)
		r.rows++
		block = order.AppendUint64(append(block, next.key[:]...), next.value)
		if len(block) == runBlockRows*runRowSize {
			if err := r.writeBlock(w, block); err != nil {
				return err
			}
			block = block[:0]
		}
	}
	if err := r.writeBlock(w, block); err != nil {
		return err
	}
	header, trailer := r.header(), r.trailer()
	r.sum = checksum(header, trailer)
	if _, err := w.Write(order.AppendUint32(trailer, r.sum)); err != nil {
		return err
	}
	if err := w.Flush(); err != nil {
		return err
	}
	_, err := f.WriteAt(header, 0)
	return err
}

// writeBlock pads a block of rows and writes it with its checksum. It writes nothing if
// there are no rows.
func (r *run) writeBlock(w io.Writer, block []byte) error {
	if len(block) == 0 {
		return nil
	}
	r.first = append(r.first, order.Uint64(block))
	r.blocks++
	clear(block[len(block) : runBlockSize-4])
	block = block[:runBlockSize-4]
	_, err := w.Write(order.AppendUint32(block, checksum(block)))
	yield()
	return err
}

// openRun opens a run and checks everything except its blocks. Those are checked when
// they are read.
func openRun(path, name string, number uint64) (*run, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	r := &run{file: f, path: path, name: name, number: number}
	if err := r.load(); err != nil {
		f.Close()
		return nil, err
	}
	return r, nil
}

func (r *run) load() error {
	info, err := r.file.Stat()
	if err != nil {
		return err
	}
	header := make([]byte, runHeaderSize)
	if _, err := r.file.ReadAt(header, 0); err != nil {
		return r.damaged(0, "the header cannot be read", err)
	}
	r.rows, r.level, r.blocks = order.Uint64(header[8:]), order.Uint32(header[16:]), order.Uint32(header[20:])
	filterSize := order.Uint64(header[24:])
	blocksEnd := runHeaderSize + int64(r.blocks)*runBlockSize
	size := info.Size()
	switch {
	case string(header[:8]) != runMagic:
		return r.damaged(0, "the file is not a run", nil)
	case filterSize > uint64(size), uint64(size) != uint64(blocksEnd)+8*uint64(r.blocks)+filterSize+4,
		(r.rows+runBlockRows-1)/runBlockRows != uint64(r.blocks), filterSize%filterLine != 0:
		return r.damaged(0, "the file's size does not fit its header", nil)
	}
	trailer := make([]byte, size-blocksEnd)
	if _, err := r.file.ReadAt(trailer, blocksEnd); err != nil {
		return r.damaged(0, "the filter cannot be read", err)
	}
	end := len(trailer) - 4
	if r.sum = order.Uint32(trailer[end:]); r.sum != checksum(header, trailer[:end]) {
		return r.damaged(0, "the checksum of header and filter is wrong", nil)
	}
	r.first = make([]uint64, r.blocks)
	for b := range r.first {
		r.first[b] = order.Uint64(trailer[8*b:])
	}
	r.filter = filter(trailer[8*r.blocks : end])
	return nil
}

// readBlocks reads and checks the blocks [b, b+n). It reuses the memory of buf, which
// may be nil.
func (r *run) readBlocks(buf []byte, b, n uint32) ([]byte, error) {
	buf = sized(buf, int(n)*runBlockSize)
	if _, err := r.file.ReadAt(buf, runHeaderSize+int64(b)*runBlockSize); err != nil {
		return nil, r.damaged(b, "the block cannot be read", err)
	}
	for i := range n {
		block := buf[i*runBlockSize:][:runBlockSize]
		rows, sum := block[:runBlockSize-4], block[runBlockSize-4:]
		if order.Uint32(sum) != checksum(rows) {
			return nil, r.damaged(b+i, "the block's checksum is wrong", nil)
		}
		// A valid block in another's place would give wrong results for both.
		if order.Uint64(rows) != r.first[b+i] {
			return nil, r.damaged(b+i, "another block is in its place", nil)
		}
	}
	return buf, nil
}

// rowsIn returns the number of rows in block b. All blocks but the last are full.
func (r *run) rowsIn(b uint32) int {
	return int(min(runBlockRows, r.rows-uint64(b)*runBlockRows))
}

// rowAt decodes row i of a block.
func rowAt(block []byte, i int) row {
	at := block[i*runRowSize:][:runRowSize]
	return row{Key(at), order.Uint64(at[16:])}
}

// get appends the values of a key to dst.
func (r *run) get(dst []uint64, key Key) ([]uint64, error) {
	if r.file == nil {
		return nil, r.damage.Load() // it may have had any key
	}
	if !r.filter.mayHold(key) {
		return dst, nil
	}
	head := order.Uint64(key[:8])
	// The rows of the key may begin in the block before the first one that begins at or
	// above the key, and may extend over several blocks.
	b := sort.Search(len(r.first), func(i int) bool { return r.first[i] >= head })
	var block []byte
	for b = max(b-1, 0); b < len(r.first) && r.first[b] <= head; b++ {
		var err error
		if block, err = r.readBlocks(block, uint32(b), 1); err != nil {
			return nil, err
		}
		rows := r.rowsIn(uint32(b))
		at := sort.Search(rows, func(i int) bool {
			return bytes.Compare(block[i*runRowSize:][:len(key)], key[:]) >= 0
		})
		for ; at < rows && rowAt(block, at).key == key; at++ {
			dst = append(dst, rowAt(block, at).value)
		}
	}
	return dst, nil
}

func (r *run) damaged(b uint32, what string, cause error) error {
	return r.remember((&DamagedError{File: r.name, Problem: what, Index: uint64(b) * runBlockRows, Err: cause}).orAccess())
}

// verify reads every block, and checks that the rows are sorted and in the filter.
func (r *run) verify() error {
	if r.file == nil {
		return r.damage.Load()
	}
	it := &runReader{run: r}
	var last row
	for i := uint64(0); ; i++ {
		next, ok, err := it.read()
		if err != nil || !ok {
			return err
		}
		if i > 0 && compareRows(last, next) >= 0 || !r.filter.mayHold(next.key) {
			return r.damaged(uint32(i/runBlockRows), "the rows are not in order or not in the filter", nil)
		}
		last = next
	}
}

// A runReader iterates over the rows of a run in order.
type runReader struct {
	run  *run
	next uint64 // number of the next row
	buf  []byte // the blocks that were read last
}

// runReadAhead is the number of blocks that a runReader reads at once.
const runReadAhead = 64

func (it *runReader) read() (_ row, ok bool, err error) {
	b, at := uint32(it.next/runBlockRows), int(it.next%runBlockRows)
	if it.next == it.run.rows || b == it.run.blocks {
		return row{}, false, nil
	}
	if at == 0 && b%runReadAhead == 0 {
		if it.buf, err = it.run.readBlocks(it.buf, b, min(runReadAhead, it.run.blocks-b)); err != nil {
			return row{}, false, err
		}
	}
	it.next++
	return rowAt(it.buf[b%runReadAhead*runBlockSize:], at), true, nil
}
