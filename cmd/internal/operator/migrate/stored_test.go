package migrate

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// stored has a directory that "migrate read" wrote, the keys of its people and a stopped old node.
const stored = "testdata/read.tar.gz"

// storedBalances are those of the old cluster in TestSystemLiving, and so in the stored directory.
var storedBalances = map[string]string{
	"external/BLOCK": "-105237", "payer/city": "98750", "provider/sunny": "1467", "provider/windy": "300", "treasury": "4720",
}

// A shell runs one program in a directory.
type shell struct {
	*testing.T
	program, dir string
}

func (s shell) path(name string) string { return filepath.Join(s.dir, name) }

func (s shell) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s shell) write(name, content string) {
	s.must(os.WriteFile(s.path(name), []byte(content), 0o600))
}

func (s shell) read(name string) string {
	text, err := os.ReadFile(s.path(name))
	s.must(err)
	return string(text)
}

// unpack returns a shell in a copy of the stored directory.
func unpack(t *testing.T) shell {
	s := shell{T: t, dir: t.TempDir()}
	packed, err := os.ReadFile(stored)
	s.must(err)
	unpacked, err := gzip.NewReader(bytes.NewReader(packed))
	s.must(err)
	for archive := tar.NewReader(unpacked); ; {
		entry, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return s
		}
		s.must(err)
		if entry.Typeflag == tar.TypeDir {
			s.must(os.MkdirAll(s.path(entry.Name), 0o700))
			continue
		}
		content, err := io.ReadAll(archive)
		s.must(err)
		s.must(os.MkdirAll(filepath.Dir(s.path(entry.Name)), 0o700))
		s.write(entry.Name, string(content))
	}
}

// fingerprint returns a hash of the names and contents of all files in directories.
func (s shell) fingerprint(dirs ...string) string {
	hash := sha256.New()
	for _, dir := range dirs {
		s.must(fs.WalkDir(os.DirFS(s.dir), dir, func(name string, e fs.DirEntry, err error) error {
			if fmt.Fprintln(hash, name); err == nil && !e.IsDir() {
				fmt.Fprintln(hash, s.read(name))
			}
			return err
		}))
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}
