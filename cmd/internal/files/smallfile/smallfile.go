// Package smallfile reads and writes the files that people exchange, such as keys and
// signed commands. It writes atomically: a file is complete or does not exist. It reads up
// to a size limit, which it applies to the bytes read: the file system reports no size for a
// pipe or a device. If a person gives the wrong kind of file, it can name the kind.
package smallfile

import (
	"fmt"
	"io"
	"os"
)

// Read reads a file of at most the given number of bytes.
func Read(path string, most int) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // opened for reading only
	return From(file, path, most)
}

// From reads an input of at most the given number of bytes. The name is for errors.
func From(input io.Reader, name string, most int) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(input, int64(most)+1))
	switch {
	case err != nil:
		return nil, err
	case len(content) > most:
		return nil, fmt.Errorf("%s is larger than %d bytes, the maximum for such a file", name, most)
	}
	return content, nil
}
