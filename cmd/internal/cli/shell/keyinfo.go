package shell

import (
	"encoding/hex"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/files/keyfile"
	"github.com/tallyvault/tallyvault/cmd/internal/files/publickey"
)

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
	head := make([]byte, len("tallyvault-public"))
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
	case text == "tallyvault-public":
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
