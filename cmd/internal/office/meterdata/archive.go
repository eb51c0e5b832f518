package meterdata

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

const (
	// MaxArchiveFiles is the maximum number of files in an archive, including those in
	// archives within it.
	MaxArchiveFiles = 10_000

	// maxDirectoryBytes limits the list of files at the end of an archive. In memory, each
	// entry takes many times its size in the archive.
	maxDirectoryBytes = 16 << 20

	// maxPacking is how deeply archives may contain each other.
	maxPacking = 4

	// maxUnpacked limits the bytes that are unpacked at all levels.
	maxUnpacked = 4 * intervals.MaxBytes
)

// part is a file that can be read several times: the given file, or one in an archive.
type part struct {
	name string // in the archive; empty for the given file
	open opener
	content
	sheet string // its name, if it is one of a workbook
	note  string // on its hidden rows
}

// unpacker lists all files in an archive, also in archives within it.
type unpacker struct {
	store    userfiles.Store
	sheets   []string // of workbooks, as the user has named them
	parts    []part
	unpacked int64             // bytes
	copies   userfiles.Scratch // of files that can only be read once from their archive
	copied   int64             // length of copies
	book     *workbook         // if the given file is one
}

// opener opens a file at its beginning.
type opener func() (io.ReadCloser, error)

func openerOf(file *io.SectionReader) opener {
	return func() (io.ReadCloser, error) { return io.NopCloser(io.NewSectionReader(file, 0, file.Size())), nil }
}

// add examines a file. It lists the file, or the files in it if it is an archive. seekable is nil
// for a file that is packed.
func (u *unpacker) add(name string, depth int, open opener, seekable *io.SectionReader) error {
	head, err := readHead(open)
	if err != nil {
		return err
	}
	is := detect(head)
	if is.packed != "" && depth == maxPacking {
		return fmt.Errorf("archives contain each other more than %d levels deep", maxPacking)
	}
	switch is.packed {
	case packedGzip:
		return u.add(name, depth+1, gunzip(open), nil)
	case packedTar:
		return u.addTar(name, depth+1, open)
	case packedZip:
		if seekable == nil {
			if seekable, err = u.copy(open); err != nil {
				return err
			}
		}
		return u.addZip(name, depth+1, seekable)
	}
	if len(u.parts) == MaxArchiveFiles {
		return fmt.Errorf("the archive contains more than %d files: split it", MaxArchiveFiles)
	}
	u.parts = append(u.parts, part{name: name, open: open, content: is})
	return nil
}

// readHead returns the beginning of a file, which shows its content.
func readHead(open opener) ([]byte, error) {
	file, err := open()
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // it was only read
	return io.ReadAll(io.LimitReader(file, table.HeadBytes))
}

// gunzip returns a function that opens the content of a gzip file.
func gunzip(open opener) opener {
	return func() (io.ReadCloser, error) {
		packed, err := open()
		if err != nil {
			return nil, err
		}
		unpacked, err := gzip.NewReader(packed)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("unpacking it: %w", err), packed.Close())
		}
		return struct {
			io.Reader
			io.Closer
		}{unpacked, packed}, nil
	}
}

// addTar copies the files of a tar archive, which may be packed itself.
func (u *unpacker) addTar(name string, depth int, open opener) error {
	archive, err := open()
	if err != nil {
		return err
	}
	defer archive.Close() //nolint:errcheck // it was only read
	for files := tar.NewReader(&countedReader{input: archive, total: &u.unpacked}); ; {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("reading the archive: %w", err)
		}
		if header.Typeflag != tar.TypeReg {
			continue
		}
		file, err := u.copy(func() (io.ReadCloser, error) { return io.NopCloser(files), nil })
		if err == nil {
			err = u.add(within(name, header.Name), depth, openerOf(file), file)
		}
		if err != nil {
			return fmt.Errorf("%s in the archive: %w", header.Name, err)
		}
	}
}

func (u *unpacker) addZip(name string, depth int, file *io.SectionReader) error {
	limited := &limitedReaderAt{file: file, left: maxDirectoryBytes}
	archive, err := zip.NewReader(limited, file.Size())
	limited.left = math.MaxInt64 // The list of files is read. Its files have limits of their own.
	if err != nil {
		return fmt.Errorf("reading the archive: %w", err)
	}
	if kind := table.ArchiveKind(archive); kind == table.Excel {
		return u.addWorkbook(name, file)
	} else if kind != "" {
		u.parts = append(u.parts, part{name: name, content: content{name: kind}})
		return nil
	}
	for _, f := range archive.File {
		const encrypted = 1 // of the flags
		switch {
		case f.FileInfo().IsDir():
			continue
		case f.Flags&encrypted != 0:
			return fmt.Errorf("%s in the archive is protected by a password: unpack it first", f.Name)
		}
		err := u.add(within(name, f.Name), depth, f.Open, nil)
		if errors.Is(err, zip.ErrAlgorithm) {
			err = fmt.Errorf("%w: unpack the archive first", err)
		}
		if err != nil {
			return fmt.Errorf("%s in the archive: %w", f.Name, err)
		}
	}
	return nil
}

// within returns the name of a file in an archive, which may be in another archive.
func within(archive, name string) string {
	if archive == "" {
		return name
	}
	return archive + "/" + name
}

// copy appends the content of a file to a temporary file. A zip archive within another one
// needs that, because its list of files is at its end.
func (u *unpacker) copy(open opener) (*io.SectionReader, error) {
	file, err := open()
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // it was only read
	return u.keep(func(to io.Writer) error {
		_, err := io.Copy(to, file)
		return err
	})
}

// keep appends to the temporary file, and returns the new part of it.
func (u *unpacker) keep(write func(io.Writer) error) (_ *io.SectionReader, err error) {
	if u.copies == nil {
		if u.copies, err = u.store.Scratch(); err != nil {
			return nil, err
		}
	}
	start := u.copied
	err = write(u)
	return io.NewSectionReader(u.copies, start, u.copied-start), err
}

// Write appends to the temporary file.
func (u *unpacker) Write(p []byte) (int, error) {
	if u.unpacked += int64(len(p)); u.unpacked > maxUnpacked {
		return 0, errUnpacked
	}
	n, err := u.copies.Write(p)
	u.copied += int64(n)
	return n, err
}

var errUnpacked = fmt.Errorf("the archive unpacks to more than %d bytes: split it", int64(maxUnpacked))

// countedReader fails after [maxUnpacked] bytes over all files.
type countedReader struct {
	input io.Reader
	total *int64
}

func (r *countedReader) Read(p []byte) (int, error) {
	n, err := r.input.Read(p)
	if *r.total += int64(n); *r.total > maxUnpacked {
		return 0, errUnpacked
	}
	return n, err
}

// limitedReaderAt fails after a number of bytes.
type limitedReaderAt struct {
	file io.ReaderAt
	left int64
}

// ReadAt implements [io.ReaderAt].
func (l *limitedReaderAt) ReadAt(p []byte, at int64) (int, error) {
	if l.left < int64(len(p)) {
		return 0, fmt.Errorf("its list of files is longer than %d bytes", maxDirectoryBytes)
	}
	n, err := l.file.ReadAt(p, at)
	l.left -= int64(n)
	return n, err
}
