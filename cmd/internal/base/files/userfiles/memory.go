package userfiles

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing/fstest"

	"github.com/tallyvault/tallyvault/internal/limited"
)

// Memory is the store of one form. It is not safe for concurrent writes.
type Memory struct {
	files   fstest.MapFS // the standard library's file system in memory
	written map[string]bool
	most    int
}

// NewMemory returns an empty store. most bounds the bytes of all its files, and those of each scratch file.
func NewMemory(most int) *Memory {
	return &Memory{files: fstest.MapFS{}, written: map[string]bool{}, most: most}
}

// errNotChosen is [fs.ErrNotExist] with the next step for a person at a form.
var errNotChosen error = notChosenError{}

type notChosenError struct{}

func (notChosenError) Error() string {
	return "the form has no file of this name: choose it there too, and name it without a folder"
}

func (notChosenError) Is(target error) bool { return target == fs.ErrNotExist }

func tooMuch(most int) error {
	return fmt.Errorf("this takes more than %d MiB, the most that a form keeps in memory: select less, or use the command line", most>>20)
}

func keyOf(path string) string { return filepath.ToSlash(filepath.Clean(path)) }

// Open implements [Store].
func (m *Memory) Open(path string) (File, error) {
	file, err := m.files.Open(keyOf(path))
	regular, isRegular := file.(File)
	if err != nil || !isRegular {
		return nil, errNotChosen
	}
	return regular, nil
}

// Stat implements [Store].
func (m *Memory) Stat(path string) (fs.FileInfo, error) { return m.files.Stat(keyOf(path)) }

// ReadDir implements [Store].
func (m *Memory) ReadDir(path string) ([]fs.DirEntry, error) { return m.files.ReadDir(keyOf(path)) }

// MkdirAll implements [Store]. A folder exists as soon as it has a file.
func (*Memory) MkdirAll(string) error { return nil }

// Create implements [Store].
func (m *Memory) Create(path string, content io.Reader) error {
	if _, err := m.Stat(path); err == nil {
		return fs.ErrExist
	}
	return m.Replace(path, content)
}

// Replace implements [Store].
func (m *Memory) Replace(path string, content io.Reader) error {
	key := keyOf(path)
	room := m.most
	for other, file := range m.files {
		if other != key {
			room -= len(file.Data)
		}
	}
	data, err := limited.Read(content, path, room)
	if errors.As(err, new(*limited.TooLargeError)) {
		return tooMuch(m.most)
	}
	if err != nil {
		return err
	}
	m.files[key] = &fstest.MapFile{Data: data}
	m.written[key] = true
	return nil
}

// Give adds a file of the person. It is [Memory.Create], but the file does not count as written.
func (m *Memory) Give(path string, content io.Reader) error {
	defer delete(m.written, keyOf(path))
	return m.Create(path, content)
}

// Written returns the files and folders at the top that a verb has created or changed, in order.
func (m *Memory) Written() []string {
	tops := map[string]bool{}
	for key := range m.written {
		top, _, _ := strings.Cut(key, "/")
		tops[top] = true
	}
	return slices.Sorted(maps.Keys(tops))
}

// Scratch implements [Store].
func (m *Memory) Scratch() (Scratch, error) { return &buffer{most: m.most}, nil }

type buffer struct {
	data []byte
	most int
}

func (b *buffer) Write(p []byte) (int, error) {
	if len(b.data)+len(p) > b.most {
		return 0, tooMuch(b.most)
	}
	b.data = append(b.data, p...)
	return len(p), nil
}

func (b *buffer) ReadAt(p []byte, offset int64) (int, error) {
	return bytes.NewReader(b.data).ReadAt(p, offset)
}

func (*buffer) Close() error { return nil }
