package keyfile

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sshkey"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
)

// An Opened is a private key with the path of its file.
type Opened struct {
	Path string
	Key  Key
}

// SetPassphrase encrypts one key file with a new passphrase. old is the ask argument of [Read], and next returns the new
// passphrase once the file is open.
func SetPassphrase(path string, old func(prompt string) (string, error), next func() (string, error)) error {
	if content, err := keytext.Read(path, false); err == nil && (sshkey.IsPrivate(content) || sshkey.IsPublic(content)) {
		return fmt.Errorf("%s is a key of OpenSSH: set the passphrase of its private key file with ssh-keygen -p", phrase.Quote(path))
	}
	key, err := Read(path, old)
	if err != nil {
		return err
	}
	return Rewrite(next, Opened{path, key})
}

// Rewrite replaces key files by ones that are encrypted with the passphrase from next. Each keeps its owner and
// permissions, and is either old or new after a crash. The first file is replaced last.
func Rewrite(next func() (string, error), files ...Opened) error {
	passphrase, err := next()
	if err != nil {
		return err
	}
	if passphrase == "" {
		return errors.New("the new passphrase is empty")
	}
	// Encryption takes seconds, so all of it comes before the first replacement.
	contents := make([][]byte, len(files))
	for i, f := range files {
		if contents[i], err = encrypt([]byte(f.Key.Text(nameOf(f.Path))), passphrase, WorkFactor); err != nil {
			return fmt.Errorf("encrypting the key for %s: %w", f.Path, err)
		}
	}
	for i, f := range slices.Backward(files) {
		if err := smallfile.ReplaceContent(f.Path, bytes.NewReader(contents[i])); err != nil {
			return fmt.Errorf("replacing the key file: %w", err)
		}
	}
	return nil
}
