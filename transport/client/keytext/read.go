package keytext

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"syscall"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/internal/private"
)

// maxSize limits the size of a key file. The largest valid file, an encrypted key, is under a
// kilobyte.
const maxSize = 16 << 10

// Read reads a key file. With secret set, it rejects a file that others than the owner can
// read or write; set it for private keys and passphrases. It accepts group read on a file of root whose
// group or ACL is the process's own, and inside $CREDENTIALS_DIRECTORY. Read takes mode and type from the
// opened file, not from the path: nobody can exchange the file in between, and a symbolic link
// counts as its target. Windows has no such modes, so Read checks nothing there; [ReadSecret] does.
func Read(path string, secret bool) ([]byte, error) {
	return read(path, secret && runtime.GOOS != "windows")
}

// ReadSecret is [Read] for a private key or a passphrase, and checks the file's access list on Windows.
func ReadSecret(path string) ([]byte, error) { return read(path, true) }

func read(path string, secret bool) ([]byte, error) {
	// Without O_NONBLOCK opening a named pipe would wait for its writer.
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // Nothing was written to it.
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	content, err := io.ReadAll(io.LimitReader(file, maxSize+1))
	if err != nil {
		return nil, err
	}
	if len(content) > maxSize {
		return nil, fmt.Errorf("%s is larger than the %d bytes that such a file can have", path, maxSize)
	}
	if !secret {
		return content, nil
	}
	others, err := private.Process().Secret(file)
	if err != nil {
		return nil, err
	}
	if err := others.Refusal(path, Encrypted(content)); err != nil {
		return nil, err
	}
	return content, nil
}

// ReadSigningKey reads the file of a private signing key, as tallyvault key new writes it
// without a passphrase. It rejects a file that others than its owner can read, because
// others may know that key.
func ReadSigningKey(path string) (ed25519.PrivateKey, error) {
	text, err := Read(path, true)
	if err != nil {
		return nil, fmt.Errorf("reading the key file: %w", err)
	}
	key, err := ParseSigningKey(string(text))
	if err != nil {
		return nil, fmt.Errorf("reading the key file %s: %w", path, err)
	}
	return key, nil
}

// ParseSigningKey decodes the text of a private signing key file.
func ParseSigningKey(text string) (ed25519.PrivateKey, error) {
	if Encrypted([]byte(text)) {
		return nil, errors.New("the key is encrypted with a passphrase: decrypt it with age -d, or make a key without one")
	}
	if strings.HasPrefix(text, "-----BEGIN OPENSSH") || strings.HasPrefix(text, "ssh-") {
		return nil, errors.New("this is a key of OpenSSH: open it with golang.org/x/crypto/ssh, and give it to the client as a crypto.Signer")
	}
	key, err := Parse(text)
	if err != nil {
		return nil, err
	}
	if key.Kind != Ed25519 {
		return nil, fmt.Errorf("%s cannot sign: give a key of kind %s", key, Ed25519)
	}
	return key.Ed25519(), nil
}
