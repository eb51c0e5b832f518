package keyfile

import (
	"context"
	"crypto"
	"fmt"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sshkey"
	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/transport/client/keytext"
)

// A Signer is the signing key that a file has or names.
type Signer struct {
	crypto.Signer
	Key Public
	// InAgent is set if the file has only the public key, and ssh-agent signs.
	InAgent bool
}

// SignerOf returns the signer of a key in memory, which must be of kind Ed25519.
func SignerOf(key Key) Signer { return Signer{Signer: key.Ed25519(), Key: key.PublicHalf()} }

// ID returns the id of the key.
func (s Signer) ID() [16]byte { return s.Key.ID() }

// String names the key by kind and id.
func (s Signer) String() string { return s.Key.String() }

// Open is [Read] for a key that signs. The file may also be an OpenSSH public key, which names a key of
// ssh-agent. The agent is not asked before the first signature. ctx and waiting are as in [sshkey.AgentKey].
func Open(ctx context.Context, path string, ask func(prompt string) (string, error), waiting func()) (Signer, error) {
	if content, err := keytext.Read(path, false); err == nil && sshkey.IsPublic(content) {
		key, err := sshkey.ParsePublic(content)
		if err != nil {
			return Signer{}, fmt.Errorf("%s: %w", path, err)
		}
		inAgent := sshkey.AgentKey{Context: ctx, Key: key, Socket: sshkey.Socket(), Waiting: waiting}
		public, err := keysign.Public(inAgent)
		return Signer{Signer: inAgent, Key: Public{Kind: Ed25519, Key: public}, InAgent: true}, err
	}
	key, err := Read(path, ask)
	if err != nil {
		return Signer{}, err
	}
	if key.Kind != Ed25519 {
		return Signer{}, fmt.Errorf("%s holds a key of kind %s, which cannot sign", path, key.Kind)
	}
	return SignerOf(key), nil
}

// IsEncrypted reports whether a key file needs a passphrase.
func IsEncrypted(path string) (bool, error) {
	content, err := keytext.Read(path, false)
	return keytext.Encrypted(content) || sshkey.Encrypted(content), err
}
