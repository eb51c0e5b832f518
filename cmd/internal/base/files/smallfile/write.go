package smallfile

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/private"
)

// Create writes a new file of any size. It does not overwrite a file: it returns
// [fs.ErrExist]. The file is on disk when Create returns, and never contains only a part of
// the content, even after a crash.
func Create(path string, content io.Reader) error { return CreateWithMode(path, content, 0o644) }

// CreateWithMode is [Create] with other permissions.
func CreateWithMode(path string, content io.Reader, mode fs.FileMode) error {
	return write(path, content, withMode(mode), func(temporary string) error {
		err := os.Link(temporary, path)
		if err == nil || errors.Is(err, fs.ErrExist) {
			return err
		}
		// The file system has no hard links. Another process could create the file between
		// these two calls; such a file system offers no way to prevent that.
		if _, there := os.Lstat(path); !errors.Is(there, fs.ErrNotExist) {
			return fs.ErrExist
		}
		return durable.Move(temporary, path)
	})
}

// Replace writes a file, which may exist. After a crash the old or the new file is there,
// complete. The new one is on disk when Replace returns. For a symbolic link, it replaces
// the target.
func Replace(path string, content io.Reader, mode fs.FileMode) error {
	return replace(path, content, withMode(mode))
}

// ReplaceContent is [Replace] for an existing file that keeps its owner and permissions.
func ReplaceContent(path string, content io.Reader) error {
	return replace(path, content, func(temporary string) (*os.File, error) {
		file, err := withMode(durable.Private)(temporary)
		if err != nil {
			return nil, err
		}
		if err := private.CopyRights(path, file); err != nil {
			return nil, errors.Join(err, file.Close(), os.Remove(temporary))
		}
		return file, nil
	})
}

// A creator creates an empty temporary file.
type creator func(temporary string) (*os.File, error)

func withMode(mode fs.FileMode) creator {
	return func(temporary string) (*os.File, error) {
		return private.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	}
}

func replace(path string, content io.Reader, create creator) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	return write(path, content, create, func(temporary string) error { return durable.Move(temporary, path) })
}

// write writes a complete temporary file beside the path. Then give renames it.
func write(path string, content io.Reader, create creator, give func(temporary string) error) (err error) {
	defer func() {
		if failed, ok := errors.AsType[*fs.PathError](err); ok {
			failed.Path = path // the person knows no other name
		}
	}()
	temporary := fmt.Sprintf("%s.new-%s", path, rand.Text()[:8])
	file, err := create(temporary)
	if err != nil {
		return err
	}
	if err = durable.Fill(file, content); err == nil {
		err = give(temporary)
	}
	if removing := os.Remove(temporary); err == nil && !errors.Is(removing, fs.ErrNotExist) {
		err = removing
	}
	if err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(path))
}
