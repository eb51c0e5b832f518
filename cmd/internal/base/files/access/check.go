package access

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Files in a node's directory, by their use. The node replaces most small files as a whole,
// so that it must be able to read them and to write to the directory.
var (
	readFiles = []string{
		"node.json", "keys", "genesis.json", "era.json", "join.json", "api.key", "api.crt",
		"cluster.json", "signed.json", "checkpoint", "members.json", "removed.json",
		"signatures.json", "backup.json", "witnessed", "old-copy.json", "fork.json",
	}
	writtenDirs  = []string{".", "evidence", "refused"}
	writtenTrees = []string{"raft", "journal"}
	// The node creates these if they are missing, and writes them in place.
	writtenFiles = []string{"statements.db"}
)

// Rights to a directory: to list it, to change it, and to use the files in it.
const (
	canRead  = 0o4
	canWrite = 0o2
	canEnter = 0o1
)

// A check collects what a user cannot use.
type check struct {
	user     User
	dir      string
	files    int // files and directories examined
	problems []*Problem
}

// Check opens the files of a node's directory as a user, and further files that the node only
// reads, such as a certificate. Files that do not exist are no problem here. It returns the
// number of files and directories that it examined.
func Check(user User, dir string, read ...string) (files int, problems []*Problem, err error) {
	c := &check{user: user, dir: dir}
	err = user.Do(func() {
		for _, path := range read {
			if path != "" {
				c.file(path, os.O_RDONLY, "")
			}
		}
		c.node()
	})
	return c.files, c.problems, err
}

func (c *check) node() {
	for _, name := range writtenDirs {
		if !c.directory(filepath.Join(c.dir, name), canRead|canWrite|canEnter) && name == "." {
			return
		}
	}
	for _, name := range readFiles {
		c.tree(filepath.Join(c.dir, name), canRead|canEnter, os.O_RDONLY)
	}
	// A node keeps spares of some files, and leaves other temporary files if it is killed. The next start writes to them.
	temporary, _ := filepath.Glob(filepath.Join(c.dir, "*.tmp")) // the pattern is valid
	for _, path := range temporary {
		c.tree(path, canRead|canWrite|canEnter, os.O_RDWR)
	}
	for _, name := range writtenTrees {
		c.tree(filepath.Join(c.dir, name), canRead|canWrite|canEnter, os.O_RDWR)
	}
	for _, name := range writtenFiles {
		c.writtenFile(filepath.Join(c.dir, name))
	}
}

// writtenFile checks that the node can write a file or create it. It may be a symbolic link to another disk.
func (c *check) writtenFile(path string) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		c.linkTarget(path)
	case err != nil:
		c.report(path, err, c.dir)
	case info.Mode().IsRegular():
		c.file(path, os.O_RDWR, c.dir)
	default:
		c.report(path, errNoFile, c.dir)
	}
}

// linkTarget checks that the node can create the missing file to which a symbolic link leads.
func (c *check) linkTarget(path string) {
	target, err := os.Readlink(path)
	if err != nil {
		return // it is no link
	}
	parent, _ := filepath.Split(target)
	if !filepath.IsAbs(target) {
		parent = filepath.Dir(path) + "/" + parent // Join would resolve ".." without following links
	}
	if _, err := os.Stat(parent); err != nil {
		c.report(path, fmt.Errorf("%w: %s", errBrokenLink, target), c.dir)
		return
	}
	c.directory(parent, canWrite|canEnter)
}

// tree checks a file, or a directory with everything in it. The top may be a symbolic link to
// another disk.
func (c *check) tree(path string, rights uint32, flag int) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		c.report(path, err, c.dir)
	case info.Mode().IsRegular():
		c.file(path, flag, c.dir)
	case info.IsDir() && c.directory(path, rights):
		entries, err := os.ReadDir(path)
		c.report(path, err, c.dir)
		for _, entry := range entries {
			if entry.IsDir() || entry.Type().IsRegular() {
				c.tree(filepath.Join(path, entry.Name()), rights, flag)
			}
		}
	}
}

// directory reports whether the user has these rights to a directory.
func (c *check) directory(path string, rights uint32) bool {
	err := hasRights(path, rights)
	if info, missing := os.Stat(path); missing == nil && !info.IsDir() {
		err = errNoDirectory
	}
	c.files++
	c.report(path, err, c.dir)
	return err == nil
}

func (c *check) file(path string, flag int, dir string) {
	f, err := os.OpenFile(path, flag, 0)
	if err == nil {
		err = f.Close()
	}
	c.files++
	c.report(path, err, dir)
}

// report adds a problem. A running node may remove a file at any time.
func (c *check) report(path string, err error, dir string) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.problems = append(c.problems, newProblem(c.user, path, err, dir))
	}
}
