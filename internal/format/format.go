// Package format gives the local files of the program a version, so that their formats can grow.
//
// A file in JSON has two members at its top, and other files have the same two values in their
// header:
//
//	{"version": 2, "written_by": "v1.3.0", ...}
//
// A file without them has the first version. A reader checks the version before it decodes the
// rest, refuses a newer one with a [NewerError], and leaves that file untouched.
//
// A directory has its version in [DirFile]. [CheckDir] checks that and all files in the directory,
// so that a program refuses it before it has written or repaired anything.
//
// Signed or hashed bytes have no such members, and neither have files that people write.
package format

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
)

// First is the version of a file that states none.
const First = 1

// maxReleaseName bounds the name of a release in a message, in bytes.
const maxReleaseName = 64

// Stamp is the version of a file's format, and the release that wrote the file.
type Stamp struct {
	Version   uint32 `json:"version,omitzero"`
	WrittenBy string `json:"written_by,omitzero"`
}

// New returns the stamp with which this program writes a version.
func New(version uint32) Stamp { return Stamp{Version: version, WrittenBy: Release()} }

// Check returns a [NewerError] if the version is above the newest one that the reader knows. The
// name is that of the file.
func (s Stamp) Check(name string, known uint32) error {
	if s.Version > known {
		return &NewerError{Name: name, Stamp: s, Known: known}
	}
	return nil
}

// CheckJSON is [Stamp.Check] for a JSON object, whose other members may have any form. A text
// without a valid stamp passes, so that the file's own decoder reports the damage.
func CheckJSON(name string, text []byte, known uint32) error {
	var s Stamp
	_ = json.Unmarshal(text, &s) // a member of another type stays zero
	return s.Check(name, known)
}

// MarshalJSON returns the text of a file: an indented object that begins with a stamp.
func MarshalJSON(version uint32, object any) ([]byte, error) {
	stamp, err := json.Marshal(New(version))
	if err != nil {
		return nil, err
	}
	members, err := json.Marshal(object)
	if err != nil {
		return nil, err
	}
	if string(members) != "{}" {
		stamp = append(append(stamp[:len(stamp)-1], ','), members[1:]...)
	}
	var text bytes.Buffer
	err = json.Indent(&text, stamp, "", "  ")
	return append(text.Bytes(), '\n'), err
}

// NewerError reports data that a newer release wrote. Nothing is damaged.
type NewerError struct {
	Name  string // of the file or directory
	Stamp Stamp
	Known uint32 // the newest version that this program reads
}

func (e *NewerError) Error() string {
	writer, install := "a newer release", "the release that wrote it"
	if name := e.Stamp.WrittenBy; isReleaseName(name) {
		writer, install = "release "+name, "release "+name
	}
	return fmt.Sprintf("%s was written by %s in format version %d, and this binary (%s) reads only up to version %d. "+
		"It is not corrupt, and was left untouched: install %s or a newer one", e.Name, writer, e.Stamp.Version, Release(), e.Known, install)
}

// isReleaseName reports whether a text from a file is safe to print as the name of a release.
func isReleaseName(name string) bool {
	return name != "" && len(name) <= maxReleaseName && !strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' })
}
