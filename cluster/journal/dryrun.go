package journal

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
)

// An access is the way in which a journal uses its files.
type access int

const (
	writing access = iota
	reading
	// dryRunning checks the files as writing does. Appended records stay in memory, and rows of the index are dropped.
	dryRunning
)

// A storage is a plain segment or the hash file.
type storage interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Name() string
	Sync() error
	Truncate(size int64) error
}

// openFile opens a file of a journal. The flag is 0, or has os.O_CREATE, perhaps with os.O_TRUNC.
func (a access) openFile(path string, flag int) (storage, error) {
	mode := os.O_RDONLY
	if a == writing {
		mode = os.O_RDWR | flag
	}
	f, err := os.OpenFile(path, mode, 0o600)
	switch {
	case a != writing && flag&os.O_CREATE != 0 && errors.Is(err, fs.ErrNotExist):
		return &overlay{name: path}, nil
	case err != nil:
		return nil, err
	case a == writing:
		return f, nil
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	o := &overlay{name: path, base: f, size: info.Size()}
	if flag&os.O_TRUNC != 0 {
		o.size = 0
	}
	return o, nil
}

// An overlay is a file that is only read, with its changes in memory. A write must not run beside a read.
type overlay struct {
	name string
	base *os.File // nil if there is no file
	size int64    // bytes of base that count
	tail []byte   // the bytes after them

	corrected map[int64][]byte // earlier bytes that were written again, by offset
}

func (o *overlay) Name() string { return o.name }
func (o *overlay) Sync() error  { return nil }

// Truncate shortens the file. The journal does so only before it writes.
func (o *overlay) Truncate(size int64) error {
	o.size = min(o.size, size)
	return nil
}

// ReadAt implements io.ReaderAt.
func (o *overlay) ReadAt(b []byte, at int64) (n int, err error) {
	if at < o.size {
		if n, err = o.base.ReadAt(b[:min(int64(len(b)), o.size-at)], at); err != nil {
			return n, err
		}
	}
	if from := at + int64(n) - o.size; from >= 0 && from < int64(len(o.tail)) {
		n += copy(b[n:], o.tail[from:])
	}
	for offset, data := range o.corrected {
		if offset >= at && offset < at+int64(n) { // only whole hashes are corrected and read
			copy(b[offset-at:n], data)
		}
	}
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

// WriteAt implements io.WriterAt for writes at the end and for corrected hashes, which are the journal's only ones.
func (o *overlay) WriteAt(b []byte, at int64) (int, error) {
	switch end := o.size + int64(len(o.tail)); {
	case at == end:
		o.tail = append(o.tail, b...)
	case at+int64(len(b)) > end:
		return 0, errors.New("a dry run cannot write across the end of a file")
	default:
		if o.corrected == nil {
			o.corrected = map[int64][]byte{}
		}
		o.corrected[at] = bytes.Clone(b)
	}
	return len(b), nil
}

// Close implements io.Closer.
func (o *overlay) Close() error {
	if o.base == nil {
		return nil
	}
	return o.base.Close()
}
