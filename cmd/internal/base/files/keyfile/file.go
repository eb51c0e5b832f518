package keyfile

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sshkey"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/private"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
)

// Write creates a private key file. It is encrypted unless the passphrase is empty. Write
// never overwrites a file, and the file is on disk when it returns.
func Write(path string, key Key, passphrase string) error {
	return write(path, key, passphrase, WorkFactor)
}

func write(path string, key Key, passphrase string, factor int) error {
	content := []byte(key.Text(nameOf(path)))
	if passphrase != "" {
		sealed, err := encrypt(content, passphrase, factor)
		if err != nil {
			return fmt.Errorf("encrypting the key for %s: %w", path, err)
		}
		content = sealed
	}
	if err := create(path, content); err != nil {
		return fmt.Errorf("writing the key file %s: %w", path, err)
	}
	return nil
}

// WriteSheet creates a file with a key and a text for people, readable only by its owner. It
// never overwrites a file.
func WriteSheet(path, text string) error {
	if err := create(path, []byte(text)); err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return nil
}

// Read opens a private key file, also one of OpenSSH. If it is encrypted, Read calls ask once with a prompt for
// the passphrase. ask may be nil if there is no person to ask.
func Read(path string, ask func(prompt string) (string, error)) (Key, error) {
	content, err := keytext.ReadSecret(path)
	if err != nil {
		return Key{}, fmt.Errorf("reading the key file: %w", notPrivate(path, err))
	}
	return Parse(path, content, ask)
}

// Parse is [Read] for the content of a file. Errors name the path.
func Parse(path string, content []byte, ask func(prompt string) (string, error)) (Key, error) {
	if sshkey.IsPrivate(content) {
		seed, err := sshkey.ParsePrivate(content, func() (string, error) { return passphraseOf(path, ask) })
		if err != nil {
			return Key{}, fmt.Errorf("opening %s: %w", path, err)
		}
		return keytext.FromSeed(Ed25519, seed)
	}
	if keytext.Encrypted(content) {
		passphrase, err := passphraseOf(path, ask)
		if err != nil {
			return Key{}, err
		}
		if content, err = decrypt(content, passphrase); err != nil {
			return Key{}, fmt.Errorf("opening %s: %w", path, err)
		}
	}
	key, err := keytext.Parse(string(content))
	if err != nil {
		return Key{}, fmt.Errorf("reading the key file %s: %w", path, smallfile.NameKind(err, content))
	}
	return key, nil
}

func passphraseOf(path string, ask func(prompt string) (string, error)) (string, error) {
	if ask == nil {
		return "", fmt.Errorf("reading the key file: %s is encrypted, and there is no passphrase", path)
	}
	passphrase, err := ask("Passphrase of " + path)
	if err != nil {
		return "", fmt.Errorf("asking for the passphrase of %s: %w", path, err)
	}
	return passphrase, nil
}

// notPrivate replaces an error about permissions if the file is not a private key at all:
// changing its permissions would not help.
func notPrivate(path string, err error) error {
	content, opened := keytext.Read(path, false)
	if kind := smallfile.Kind(content); opened == nil && kind != "" && !strings.Contains(kind, "private") {
		return fmt.Errorf("%s looks like %s: give the private key file", path, kind)
	}
	return err
}

// ReadPublic opens a public key file, with any permissions.
func ReadPublic(path string) (Public, error) {
	content, err := keytext.Read(path, false)
	if err != nil {
		return Public{}, fmt.Errorf("reading the public key file: %w", err)
	}
	public, err := keytext.ParsePublic(string(content))
	if err != nil {
		return Public{}, fmt.Errorf("reading the public key file %s: %w", path, err)
	}
	return public, nil
}

// create writes a new file for its owner only, and syncs it and its directory. After an error
// it removes the file. After a crash the file may be incomplete, which [Read] detects.
func create(path string, content []byte) error {
	file, err := private.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, os.ErrExist) {
		return fmt.Errorf("the file exists already and is never overwritten: %w", err)
	}
	if err != nil {
		return err
	}
	if err = durable.Fill(file, bytes.NewReader(content)); err == nil {
		err = durable.SyncDir(filepath.Dir(path))
	}
	if err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// nameOf returns the name for the comment in a key file.
func nameOf(path string) string {
	base := filepath.Base(path)
	return strings.TrimSuffix(base, filepath.Ext(base))
}
