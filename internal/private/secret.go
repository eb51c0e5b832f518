package private

import (
	"fmt"
	"os"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// A Reader is the user who must be able to read a secret file. Windows ignores it and uses the user of the process.
type Reader struct {
	UID    int
	Groups []int // the primary group first
}

// Process returns the user of this process, with its primary and supplementary groups.
func Process() Reader {
	supplementary, _ := os.Getgroups() // without them, the rule only accepts less
	return Reader{UID: os.Geteuid(), Groups: append([]int{os.Getegid()}, supplementary...)}
}

// SecretAt is [Reader.Secret] for the path of a file or directory. It does not open a pipe or a device, which stores nothing.
func (r Reader) SecretAt(path string) (Access, error) {
	info, err := os.Stat(path)
	if err != nil || (!info.Mode().IsRegular() && !info.IsDir()) {
		return Access{}, err
	}
	file, err := os.Open(path)
	if err != nil {
		return Access{}, err
	}
	defer file.Close() //nolint:errcheck // nothing is written
	return r.Secret(file)
}

// Exposure returns the refusal of a secret file for callers that only warn, because a release accepted their files with
// any permissions. It returns nil for a file that it cannot examine; the caller's own read reports that.
func Exposure(path string) error {
	others, _ := Process().SecretAt(path)
	if !others.Use {
		return nil
	}
	return others.Refusal(path, false)
}

// Refusal returns an error if others can use a secret. On a drive without permissions only encryption protects it.
func (a Access) Refusal(path string, encrypted bool) error {
	switch {
	case a.Unknown && !encrypted:
		return fmt.Errorf("%s is on a drive without permissions, such as a stick with FAT, where others can read it: move it into your own folder", path)
	case !a.Use:
		return nil
	case a.ReadOnly:
		return fmt.Errorf("%s can be read or changed by others (%s): %s", path, a.Reason, a.Remedy)
	}
	return fmt.Errorf("%s can be read or changed by others (%s): make it yours alone with: %s", path, a.Reason, a.Remedy)
}

// commandLine quotes the words of a command for the user's shell.
func commandLine(words ...string) string {
	var quoted []string
	for _, word := range words {
		quoted = append(quoted, phrase.Quote(word))
	}
	return strings.Join(quoted, " ")
}
