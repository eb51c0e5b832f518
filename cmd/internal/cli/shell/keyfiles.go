package shell

import (
	"encoding/hex"
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/sshkey"
)

// firstKey returns the first file named by --key, or "".
func firstKey(c *cli.Context) string {
	if !c.IsSet("key") {
		return ""
	}
	return valuesOf(c, "key")[0]
}

// Passphrases returns the source of a command's passphrases. A command that works for a page never prompts on the
// terminal: it has the passphrase with which "tallyvault open" has opened its key.
func Passphrases(c *cli.Context) keyfile.Passphrases {
	if known := pagePassphrase(c); known != "" {
		return keyfile.Passphrases{Getenv: func(string) string { return known }}
	}
	return keyfile.Passphrases{File: c.String("passphrase-file"), NoPrompt: worksForPage(c)}
}

func worksForPage(c *cli.Context) bool { return InPage(c) || stateOf(c).forPages }

// pagePassphrase returns the passphrase of a command that works for a page, or "".
func pagePassphrase(c *cli.Context) string {
	if !worksForPage(c) {
		return ""
	}
	return stateOf(c).passphrase
}

// HasPassphrase reports whether a flag, the environment or a page has given a passphrase.
func HasPassphrase(c *cli.Context) bool {
	return c.IsSet("passphrase-file") || os.Getenv(keyfile.PassphraseEnv) != "" || pagePassphrase(c) != ""
}

// SigningKey opens the key named by --key for a command that signs with it. It names the
// file when the person did not.
func SigningKey(c *cli.Context) (keyfile.Signer, error) {
	path := firstKey(c)
	key, err := ReadKey(c, path)
	if err == nil && IsSaved(c, "key") {
		PrintMessage(c, "Signing with %s (saved by \"tallyvault use\").\n", path)
	}
	return key, err
}

// ReadKey opens a signing key. A command reads each file once and therefore
// asks for each passphrase once.
func ReadKey(c *cli.Context, path string) (keyfile.Signer, error) {
	state := stateOf(c)
	state.keysLock.Lock()
	defer state.keysLock.Unlock()
	known := state.keys
	if key, ok := known[path]; ok {
		return key, nil
	}
	ask := func(prompt string) (passphrase string, err error) {
		state.passphrase, err = Passphrases(c).Ask(prompt)
		return state.passphrase, err
	}
	key, err := keyfile.Open(c.Context, path, ask, func() {
		PrintMessage(c, "Waiting for ssh-agent to sign with %s: touch the token, or answer the agent's question.\n", path)
	})
	if err == nil {
		known[path] = key
	}
	return key, err
}

// WantsEncryption reports whether the flags, the environment or a page request encrypted keys.
func WantsEncryption(c *cli.Context) bool { return c.Bool("encrypt") || HasPassphrase(c) }

// NewPassphrase returns an empty passphrase unless [WantsEncryption] is true.
func NewPassphrase(c *cli.Context, prompt string) (string, error) {
	if !WantsEncryption(c) {
		return "", nil
	}
	passphrase, err := Passphrases(c).AskNew(prompt)
	if err == nil && passphrase == "" {
		err = fmt.Errorf("the passphrase is empty")
	}
	return passphrase, err
}

// OptionalKey opens the key named by --key. It returns nil if there is none.
func OptionalKey(c *cli.Context) (*keyfile.Signer, error) {
	if !c.IsSet("key") {
		return nil, nil
	}
	k, err := ReadKey(c, c.String("key"))
	if err != nil {
		return nil, err
	}
	return &k, nil
}

// keyInfo is the public information about a key.
type keyInfo struct {
	KeyID     string `json:"key_id"`
	PublicKey string `json:"public_key"`
	Kind      string `json:"kind"`
	Principal string `json:"principal,omitempty"`
	Role      string `json:"role,omitempty"`
	Cluster   string `json:"cluster,omitempty"`
}

func DescribeKey(c *cli.Context, path string) (keyInfo, error) {
	head := make([]byte, 1<<10)
	file, err := os.Open(path)
	if err != nil {
		return keyInfo{}, err
	}
	n, _ := file.Read(head) // the readers below reject a file that is too short
	_ = file.Close()
	switch text := strings.TrimSpace(string(head[:n])); {
	case strings.HasPrefix(text, "{"):
		s, err := publickey.ReadFile(path)
		return keyInfo{
			KeyID: s.KeyID().String(), PublicKey: hex.EncodeToString(s.PublicKey[:]), Kind: string(keyfile.Ed25519),
			Principal: s.Principal, Role: s.Role, Cluster: hex.EncodeToString(s.Cluster[:]),
		}, err
	case sshkey.IsPublic(head[:n]):
		key, err := ReadKey(c, path)
		return keyInfoOf(key.Key), err
	case strings.HasPrefix(text, "tallyvault-public"):
		public, err := keyfile.ReadPublic(path)
		return keyInfoOf(public), err
	}
	key, err := keyfile.Read(path, Passphrases(c).Ask)
	return keyInfoOf(key.PublicHalf()), err
}

func keyInfoOf(p keyfile.Public) keyInfo {
	id := p.ID()
	return keyInfo{KeyID: hex.EncodeToString(id[:]), PublicKey: hex.EncodeToString(p.Key[:]), Kind: string(p.Kind)}
}
