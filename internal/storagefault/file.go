package storagefault

import (
	"errors"
	"io/fs"
	"os"
)

// A File is one that a running node must not lose. Neither a write nor a sync fails when somebody deletes or replaces an
// open file, so the node compares its files with their paths.
type File struct {
	Path string
	// Open describes the file through which the node writes. Without it, any file at the path is enough: the node may
	// replace it by a rename, and an operator may bring back a copy.
	Open fs.FileInfo
	// Optional is set for a file that some nodes never have. It is needed once it has been there.
	Optional bool
	// Archived is set for the files whose number grows with the journal. They are checked in turn.
	Archived bool
	// Repair is set for a file that the node can make again. It receives the path of a lost one, which is then no fault here.
	Repair func(path string)
}

var (
	errReplaced = errors.New("it is not the file that the node has open")
	errNoFile   = errors.New("it is no regular file")
)

// Check returns an error unless the file is at its path.
func (f File) Check() error {
	info, err := os.Stat(f.Path)
	switch {
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return &fs.PathError{Op: "check", Path: f.Path, Err: errNoFile}
	case f.Open != nil && !os.SameFile(f.Open, info):
		return &fs.PathError{Op: "check", Path: f.Path, Err: errReplaced}
	}
	return nil
}

// Operation returns the operation under which the result of [File.Check] is reported.
func (f File) Operation() Operation {
	if f.Open != nil {
		return Operation{Part: OpenFile, Name: f.Path}
	}
	return Operation{Part: NeededFile, Name: f.Path}
}
