package meterdata

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
)

// File is a file or an archive that can be read with several options. Each sheet of a workbook is parsed only once.
type File struct {
	Store userfiles.Store // it also takes the unpacked content
	Name  string

	file     userfiles.File
	opened   fs.FileInfo
	unpacker unpacker
	whole    *table.File
}

// Read reads the file. The summary names the format of its content. It fails if the file has changed since the first
// reading began: the content could end in the middle of a number, or mix an old and a new version.
func (f *File) Read(format Format, o intervals.Options) (intervals.File, error) {
	if err := f.open(); err != nil {
		return intervals.File{}, err
	}
	b, err := intervals.NewBuilder(o)
	if err != nil {
		return intervals.File{}, err
	}
	format, readErr := readContent(&f.unpacker, b, io.NewSectionReader(f.file, 0, f.opened.Size()), format)
	after, err := f.file.Stat()
	switch {
	case err != nil:
		return intervals.File{}, err
	case after.Size() != f.opened.Size() || !after.ModTime().Equal(f.opened.ModTime()):
		return intervals.File{}, errors.New("the file changed while it was read: try again when it is complete")
	case readErr != nil:
		return intervals.File{}, readErr
	}
	built, err := b.Build()
	built.Summary.Format = string(format)
	return built, err
}

// Whole returns the file for a reader that needs all rows in memory. The first call reads it, up to a number of bytes.
func (f *File) Whole(limit int) (*table.File, error) {
	if f.whole == nil {
		content, err := userfiles.Read(f.Store, f.Name, limit)
		if err != nil {
			return nil, err
		}
		f.whole = &table.File{Content: content}
	}
	return f.whole, nil
}

// open opens the file at the first call. It checks the kind before, because opening a pipe without a writer blocks forever.
func (f *File) open() error {
	if f.opened != nil {
		return nil
	}
	info, err := f.Store.Stat(f.Name)
	switch {
	case err != nil:
		return err
	case info.IsDir():
		return fmt.Errorf("%s is a directory", f.Name)
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is a pipe or a device: import a regular file, which can be read again", f.Name)
	}
	file, err := f.Store.Open(f.Name)
	if err != nil {
		return err
	}
	f.file, f.unpacker = file, unpacker{store: f.Store}
	f.opened, err = file.Stat()
	return err
}

// Close closes the file, and removes its unpacked content.
func (f *File) Close() {
	if f.file != nil {
		_ = f.file.Close() // it was only read
	}
	if f.unpacker.copies != nil {
		_ = f.unpacker.copies.Close() // nothing reads them again
	}
}
