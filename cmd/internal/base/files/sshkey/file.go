// Package sshkey signs with the Ed25519 keys of OpenSSH: those in its private key files, and those in an
// ssh-agent, which is the way to hardware tokens. A public key file, such as id_ed25519.pub, names a key
// of the agent.
//
// The agent signs the given bytes as they are, so its signatures are plain Ed25519. FIDO keys
// (sk-ssh-ed25519) sign other bytes, with a counter, and are refused.
package sshkey

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"golang.org/x/crypto/ssh"
)

var (
	publicLine  = regexp.MustCompile(`^\x{feff}?(\s|#.*\n)*(ssh|sk|ecdsa)-\S+ AAAA`)
	privateHead = regexp.MustCompile(`^\s*-----BEGIN ([A-Z]+ )?PRIVATE KEY-----`)
)

// IsPublic reports whether a file begins like a public key of OpenSSH.
func IsPublic(content []byte) bool { return publicLine.Match(content) }

// IsPrivate reports whether a file begins like a private key that OpenSSH reads.
func IsPrivate(content []byte) bool { return privateHead.Match(content) }

// ParsePublic reads a file with one public key.
func ParsePublic(content []byte) (ssh.PublicKey, error) {
	key, _, _, rest, err := ssh.ParseAuthorizedKey(bytes.TrimPrefix(content, []byte("\ufeff")))
	if err != nil {
		return nil, errors.New("its OpenSSH public key is corrupt: ssh-add -L prints the line again")
	}
	if _, _, _, _, err := ssh.ParseAuthorizedKey(rest); err == nil {
		return nil, errors.New("it has several OpenSSH public keys: keep only the line of the one that signs")
	}
	return key, checkKind(key.Type())
}

func checkKind(kind string) error {
	const other = "Create another one with ssh-keygen -t ed25519, or in the OpenPGP or PIV part of a token (runbooks/keys.md)"
	switch {
	case kind == ssh.KeyAlgoED25519:
		return nil
	case strings.Contains(kind, "-cert-"):
		return errors.New("it is an OpenSSH certificate: pass the file of the key itself, without -cert in its name")
	case strings.HasPrefix(kind, "sk-"):
		return fmt.Errorf("it is a FIDO key (%.60s), which cannot make plain Ed25519 signatures. %s", kind, other)
	}
	return fmt.Errorf("it is a key of kind %.60s, and only Ed25519 keys can sign here. %s", kind, other)
}

// ErrPassphrase means that the passphrase does not open a private key file.
var ErrPassphrase = errors.New("wrong passphrase")

// Encrypted reports whether a private key file needs a passphrase.
func Encrypted(content []byte) bool {
	_, err := ssh.ParseRawPrivateKey(content)
	_, is := errors.AsType[*ssh.PassphraseMissingError](err)
	return is
}

// ParsePrivate returns the seed in a private key file. It calls ask only for an encrypted Ed25519 key.
func ParsePrivate(content []byte, ask func() (passphrase string, err error)) (seed [32]byte, err error) {
	if err := checkKind(statedKind(content)); err != nil {
		return seed, err
	}
	key, err := ssh.ParseRawPrivateKey(content)
	if _, encrypted := errors.AsType[*ssh.PassphraseMissingError](err); encrypted {
		passphrase, failed := ask()
		if failed != nil {
			return seed, failed
		}
		if key, err = ssh.ParseRawPrivateKeyWithPassphrase(content, []byte(passphrase)); errors.Is(err, x509.IncorrectPasswordError) || passphrase == "" {
			return seed, ErrPassphrase
		}
	}
	if pointer, is := key.(*ed25519.PrivateKey); is {
		key = *pointer
	}
	private, is := key.(ed25519.PrivateKey)
	switch {
	case err != nil:
		return seed, fmt.Errorf("its private key cannot be read (%w): use a copy of the file, or add the key to ssh-agent and pass its .pub file", err)
	case !is:
		return seed, checkKind("RSA or ECDSA")
	case !private.Equal(ed25519.NewKeyFromSeed(private.Seed())):
		return seed, errors.New("its public key does not belong to its private key, so the file is corrupt: use a copy of it")
	}
	return [32]byte(private.Seed()), nil
}

// statedKind returns the kind of key that a private key file shows without its passphrase. It assumes Ed25519 if
// the file shows none.
func statedKind(content []byte) string {
	block, _ := pem.Decode(content)
	if block == nil {
		return ssh.KeyAlgoED25519
	}
	if kind, _, _ := strings.Cut(block.Type, " "); kind == "RSA" || kind == "EC" || kind == "DSA" {
		return kind
	}
	var head struct { // see PROTOCOL.key of OpenSSH
		Cipher, KDF, Options string
		Keys                 uint32
		Public               []byte
		Rest                 []byte `ssh:"rest"`
	}
	if ssh.Unmarshal(bytes.TrimPrefix(block.Bytes, []byte("openssh-key-v1\x00")), &head) == nil {
		if key, err := ssh.ParsePublicKey(head.Public); err == nil {
			return key.Type()
		}
	}
	return ssh.KeyAlgoED25519
}
