package agebackup

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"filippo.io/age"

	"github.com/tallyvault/tallyvault/internal/limited"
)

// maxKeys bounds a file with keys, in bytes. A post-quantum recipient has 2 kB.
const maxKeys = 256 << 10

const (
	secretPrefix = "AGE-SECRET-KEY-"
	makeOne      = "age-keygen -o FILE makes an identity, and prints its recipient"
)

// trimmed removes what editors add around the lines of a file.
func trimmed(text []byte) io.Reader {
	var lines bytes.Buffer
	for line := range bytes.Lines(bytes.TrimPrefix(text, []byte("\ufeff"))) {
		lines.Write(bytes.TrimSpace(line))
		lines.WriteByte('\n')
	}
	return &lines
}

// Recipients parses public keys of age. Each name is one of them, or a file with one in each line.
func Recipients(names []string) (list []age.Recipient, err error) {
	for _, name := range names {
		text := []byte(name)
		if !strings.HasPrefix(name, "age1") && !strings.HasPrefix(name, "ssh-") && !strings.HasPrefix(name, secretPrefix) {
			if text, err = limited.ReadFile(name, maxKeys); err != nil {
				return nil, fmt.Errorf("it begins neither with age1, nor is it a file with recipients: %w", err)
			}
		}
		if bytes.Contains(text, []byte(secretPrefix)) {
			return nil, errors.New("this is a secret identity, which does not belong on this machine: age-keygen -y FILE prints its recipient")
		}
		more, err := age.ParseRecipients(trimmed(text))
		if err != nil {
			return nil, fmt.Errorf("%.80q is mistyped, or is a key of SSH or of a plugin: %s", name, makeOne)
		}
		list = append(list, more...)
	}
	if _, err := age.Encrypt(io.Discard, list...); err != nil { // such as post-quantum keys beside others
		return nil, err
	}
	return list, nil
}

// Identities reads files with secret keys of age. They may be pipes.
func Identities(paths []string) (list []age.Identity, err error) {
	for _, path := range paths {
		if strings.HasPrefix(path, secretPrefix) {
			return nil, errors.New("pass the file of the identity, not its text: other users can read a command line")
		}
		text, err := limited.ReadFile(path, maxKeys)
		if err != nil {
			return nil, err
		}
		more, err := age.ParseIdentities(trimmed(text))
		if err != nil {
			return nil, fmt.Errorf("%s has other lines than those that begin with %s: pass the file that age-keygen wrote, or <(age -d FILE) for an encrypted one", path, secretPrefix)
		}
		list = append(list, more...)
	}
	return list, nil
}

// recipientOf returns the public key of an identity, as the state has it.
func recipientOf(identity age.Identity) string {
	switch i := identity.(type) {
	case *age.X25519Identity:
		return i.Recipient().String()
	case *age.HybridIdentity:
		return i.Recipient().String()
	}
	return ""
}
