package format

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/internal/durable"
)

// DirFile is the file with the stamp of a directory: that of a node, a backup or a mirror. Its
// version covers the names in the directory, and all files that have no stamp of their own.
const DirFile = "tallyvault-format.json"

// Limits of the beginning of a file in which its stamp must be, in bytes.
const (
	MaxHeader = 256
	maxJSON   = 16 << 20
)

var writtenBy = regexp.MustCompile(`\swritten_by (\S+)\s`)

// CheckHeader is [Stamp.Check] for a file that begins with a prefix and its version in decimal
// digits. The words "written_by RELEASE" may follow. Any other text passes.
func CheckHeader(name string, text []byte, prefix string, known uint32) error {
	rest, ours := bytes.CutPrefix(text[:min(len(text), MaxHeader)], []byte(prefix))
	digits := rest[:len(rest)-len(bytes.TrimLeft(rest, "0123456789"))]
	version, err := strconv.ParseUint(string(digits), 10, 32)
	s := Stamp{Version: uint32(version)}
	if !ours || err != nil {
		s.Version = First
	}
	if found := writtenBy.FindSubmatch(rest); found != nil {
		s.WrittenBy = string(found[1])
	}
	return s.Check(name, known)
}

// Header returns the line that [CheckHeader] reads.
func Header(prefix string, version uint32) string {
	return fmt.Sprintf("%s%d written_by %s\n", prefix, version, Release())
}

// A Check returns a [NewerError] if a newer release wrote the file at a path. It changes nothing.
// It passes a missing, unreadable or damaged file, which the file's own reader reports.
type Check func(path string) error

// JSON returns the check of a file that begins with a JSON object.
func JSON(known uint32) Check {
	return Stream(func(path string, in io.Reader) error {
		var s Stamp
		_ = json.NewDecoder(io.LimitReader(in, maxJSON)).Decode(&s) // see CheckJSON
		return s.Check(path, known)
	})
}

// Prefixed returns the check of a file with a header, see [CheckHeader].
func Prefixed(prefix string, known uint32) Check {
	return Stream(func(path string, in io.Reader) error {
		text, _ := io.ReadAll(io.LimitReader(in, MaxHeader))
		return CheckHeader(path, text, prefix, known)
	})
}

// CheckEnvelope is [Stamp.Check] for a file that begins with a signed envelope. The version is in
// its payload type, and all types are at the first one.
func CheckEnvelope(name string, in io.Reader) error {
	var e struct {
		PayloadType string `json:"payloadType"`
	}
	_ = json.NewDecoder(io.LimitReader(in, maxJSON)).Decode(&e) // see CheckJSON
	rest, ours := strings.CutPrefix(e.PayloadType, "application/vnd.tallyvault.")
	if !ours {
		return nil
	}
	_, version, _ := strings.Cut(rest, ".")
	return CheckHeader(name, []byte(version), "v", First)
}

// Stream returns a check that calls a function with the content of a regular file.
func Stream(check func(path string, in io.Reader) error) Check {
	return func(path string) error {
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			return nil //nolint:nilerr // see Check
		}
		f, err := os.Open(path)
		if err != nil {
			return nil //nolint:nilerr // see Check
		}
		defer func() { _ = f.Close() }()
		return check(path, f)
	}
}

// Files are the files of one format in a directory.
type Files struct {
	Pattern string // of [fs.Glob], relative to the directory
	Check   Check
}

// CheckDir checks the stamp of a directory, and then its files. Call it before anything in the
// directory is written or repaired.
func CheckDir(dir string, formats ...Files) error {
	if err := Stream(checkDirFile)(filepath.Join(dir, DirFile)); err != nil {
		return err
	}
	for _, f := range formats {
		names, err := fs.Glob(os.DirFS(filepath.Clean(dir)), f.Pattern)
		if err != nil {
			return err
		}
		for _, name := range names {
			if err := f.Check(filepath.Join(dir, name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkDirFile also reports damage, because the file has no other reader.
func checkDirFile(path string, in io.Reader) error {
	var s Stamp
	err := json.NewDecoder(io.LimitReader(in, maxJSON)).Decode(&s)
	if newer := s.Check(path, First); newer != nil || err == nil {
		return newer
	}
	return fmt.Errorf("%s is corrupt: %w; it only states the version of the directory: remove just this file, unless a newer release has used the directory", path, err)
}

// StampDir gives a directory its stamp, unless it has one.
func StampDir(dir string, mode fs.FileMode) error {
	path := filepath.Join(dir, DirFile)
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	data, err := json.Marshal(New(First))
	if err != nil {
		return err
	}
	return durable.Replace(path, append(data, '\n'), mode)
}

// IsNewer reports whether an error has a [NewerError] as its cause.
func IsNewer(err error) bool {
	_, is := errors.AsType[*NewerError](err)
	return is
}
