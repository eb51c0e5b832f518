//go:build system && linux

package crashes

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"unique"

	"github.com/tallyvault/tallyvault/internal/durable"
)

// A file is a file or a directory in a copy. Copies share equal contents.
type file struct {
	mode    fs.FileMode
	inode   uint64 // equal for hard links
	content unique.Handle[string]
}

// files are the files below a directory, by their relative paths.
type files map[string]file

// readSettled copies a directory while no further call can begin. Calls that have begun may still be under way, so it
// reads until two copies are equal.
func readSettled(dir string) (files, error) {
	var before files
	for {
		now, err := readFiles(dir)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.EWOULDBLOCK) { // a name has changed during the copy
			before = nil
			continue
		}
		if err != nil || maps.Equal(now, before) {
			return now, err
		}
		before = now
	}
}

func readFiles(dir string) (files, error) {
	found := files{}
	return found, fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		var content []byte
		if !entry.IsDir() {
			content, err = readWithoutWaiting(filepath.Join(dir, path))
		}
		found[path] = file{info.Mode(), info.Sys().(*syscall.Stat_t).Ino, unique.Make(string(content))}
		return err
	})
}

// readWithoutWaiting reads a file. A node has a lease on a spare while it overwrites that, and an ordinary open would wait
// for the call that the test holds. The copy then gets garbage, which a node must survive in any spare.
func readWithoutWaiting(path string) ([]byte, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if errors.Is(err, syscall.EWOULDBLOCK) && strings.HasSuffix(path, durable.TempSuffix) {
		return []byte("half overwritten"), nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(f)
}

// writeTo fills an empty directory.
func (f files) writeTo(dir string) error {
	written := map[uint64]string{}
	for _, name := range slices.Sorted(maps.Keys(f)) {
		one, path := f[name], filepath.Join(dir, name)
		var err error
		switch other, linked := written[one.inode]; {
		case one.mode.IsDir():
			err = os.MkdirAll(path, one.mode.Perm())
		case linked:
			err = os.Link(other, path)
		default:
			err = os.WriteFile(path, []byte(one.content.Value()), one.mode.Perm())
			written[one.inode] = path
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// of returns the files of one node.
func (f files) of(node string) files {
	own := maps.Clone(f)
	maps.DeleteFunc(own, func(path string, _ file) bool { return !strings.HasPrefix(path, node+"/") })
	return own
}

func (f files) String() string {
	var list strings.Builder
	for _, name := range slices.Sorted(maps.Keys(f)) {
		fmt.Fprintf(&list, "%9d %s\n", len(f[name].content.Value()), name)
	}
	return list.String()
}
