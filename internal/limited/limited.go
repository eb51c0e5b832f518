// Package limited reads whole inputs up to a limit. Nothing else in the program reads a file whole, so a wrong or
// damaged file cannot use up the memory.
package limited

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

const (
	// MaxSmall bounds the small files that programs write, such as marks, checkpoints and certificates.
	MaxSmall = 4 << 20
	// MaxChain bounds a policy chain.
	MaxChain = 64 << 20
)

// A TooLargeError reports an input beyond its limit.
type TooLargeError struct {
	Name string
	Most int
}

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("%s is larger than %s bytes, the maximum for such a file", e.Name, phrase.Number(uint64(e.Most)))
}

// ReadSmall reads a file of at most [MaxSmall] bytes.
func ReadSmall(path string) ([]byte, error) { return ReadFile(path, MaxSmall) }

// ReadFile reads a file of at most the given number of bytes.
func ReadFile(path string, most int) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // opened for reading only
	return Read(file, path, most)
}

// Read reads an input of at most the given number of bytes. The name is for errors. A file that is too large is refused
// unread; a pipe or a device has no size, so its bytes are counted.
func Read(input io.Reader, name string, most int) ([]byte, error) {
	var content bytes.Buffer
	if file, is := input.(fs.File); is {
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
			if info.Size() > int64(most) {
				return nil, &TooLargeError{name, most}
			}
			content.Grow(int(info.Size()) + bytes.MinRead)
		}
	}
	if _, err := content.ReadFrom(io.LimitReader(input, int64(most)+1)); err != nil {
		return nil, err
	}
	if content.Len() > most {
		return nil, &TooLargeError{name, most}
	}
	return content.Bytes(), nil
}
