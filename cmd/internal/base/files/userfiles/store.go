// Package userfiles has the files that a person gives to a verb, and those that she gets from it.
//
// On the command line they are on her disk. For a form they are in memory, so an upload with the names of customers
// never reaches a temporary file, and a cell of a sheet cannot name a file that she has not chosen.
package userfiles

import (
	"io"
	"io/fs"
	"os"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/internal/limited"
	"github.com/tallyvault/tallyvault/internal/private"
)

// A Store has files by their paths. Its errors are those of package fs.
type Store interface {
	Open(path string) (File, error)
	Stat(path string) (fs.FileInfo, error)
	ReadDir(path string) ([]fs.DirEntry, error)
	MkdirAll(path string) error
	// Create writes a whole file, or none. It does not overwrite one.
	Create(path string, content io.Reader) error
	// Replace writes a whole file, which may exist.
	Replace(path string, content io.Reader) error
	// Scratch returns room for the unpacked content of a file.
	Scratch() (Scratch, error)
}

// File is a file that is open for reading.
type File interface {
	fs.File
	io.ReaderAt
}

// Scratch is a file without a name. Write appends to it. Close removes it, and so does the death of the process.
type Scratch interface {
	io.WriteCloser
	io.ReaderAt
}

// Read reads a file of at most the given number of bytes.
func Read(from Store, path string, most int) ([]byte, error) {
	file, err := from.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // it was only read
	return limited.Read(file, path, most)
}

// Disk is the store of the command line.
type Disk struct{}

// Open implements [Store].
func (Disk) Open(path string) (File, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	return file, nil
}

// Stat implements [Store].
func (Disk) Stat(path string) (fs.FileInfo, error) { return os.Stat(path) }

// ReadDir implements [Store].
func (Disk) ReadDir(path string) ([]fs.DirEntry, error) { return os.ReadDir(path) }

// MkdirAll implements [Store].
func (Disk) MkdirAll(path string) error { return os.MkdirAll(path, 0o750) }

// Create implements [Store].
func (Disk) Create(path string, content io.Reader) error { return smallfile.Create(path, content) }

// Replace implements [Store].
func (Disk) Replace(path string, content io.Reader) error {
	return smallfile.Replace(path, content, 0o644)
}

// Scratch implements [Store].
func (Disk) Scratch() (Scratch, error) {
	file, err := private.CreateScratch(private.TempPath("tallyvault-import-*"))
	if err != nil {
		return nil, err
	}
	return file, nil
}
