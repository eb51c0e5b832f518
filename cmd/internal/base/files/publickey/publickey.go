// Package publickey reads and writes public key files. A principal is a person or a device
// that signs commands. She sends this file to the admins, who register her. It contains her
// name, role and public key, and a proof that she has the private key.
//
// "tallyvault key new" writes the file beside the private key. It is not secret:
//
//	{
//	  "cluster": "00000000000000000000000000000000",
//	  "principal": "alice",
//	  "role": "admin",
//	  "public_key": "…64 hex digits…",
//	  "proof": "…128 hex digits…"
//	}
//
// The proof is a signature over the members above it. A file may also have the
// member paper_key: the public half of a second key, signed by both keys.
//
// A file whose cluster is zeros is for a genesis, which has no cluster id yet. Any other file
// is for a registration in exactly that cluster. So no one can register the key elsewhere,
// under another name or in another role.
package publickey

import (
	"crypto"
	"errors"
	"fmt"

	"github.com/cloudflare/circl/sign/ed25519"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/smallfile"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/format"
	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/oracle"
)

// maxSize bounds the file. A valid one has less than a kilobyte.
const maxSize = 16 << 10

// File is the public key of a principal with its proof of possession.
type File struct {
	// Cluster is all zeros before there is a genesis.
	Cluster   [16]byte `json:"cluster"`
	Principal string   `json:"principal"`
	Role      string   `json:"role"`
	// DisplayName is a proposal: the admins decide on it when they register the principal.
	DisplayName string   `json:"display_name,optional"`
	PublicKey   [32]byte `json:"public_key"`
	Proof       [64]byte `json:"proof"`
	// PaperKey is zero unless the principal has a second key.
	PaperKey genesis.PaperKey `json:"paper_key,optional"`
	// Version and WrittenBy are the stamp. The first version is written without it, because
	// released readers refuse other members.
	Version   uint32 `json:"version,optional"`
	WrittenBy string `json:"written_by,optional"`
}

// New returns the public key file of a key, with the proof.
func New(key crypto.Signer, cluster [16]byte, principal, role string) (File, error) {
	return NewNamed(key, cluster, principal, role, "")
}

// NewNamed is New with a display name.
func NewNamed(key crypto.Signer, cluster [16]byte, principal, role, displayName string) (s File, err error) {
	s = File{Cluster: cluster, Principal: principal, Role: role, DisplayName: displayName}
	if s.PublicKey, err = keysign.Public(key); err == nil {
		err = s.CheckOwner()
	}
	if err == nil {
		s.Proof, err = keysign.Prove(key, s.possession())
	}
	return s, err
}

// AddPaperKey adds the public half of a second key.
func (s *File) AddPaperKey(first crypto.Signer, paper ed25519.PrivateKey) error {
	second := s.possession()
	second.Key = [32]byte(paper.Public().(ed25519.PublicKey))
	consent, err := keysign.Prove(first, second)
	s.PaperKey = genesis.PaperKey{PublicKey: second.Key, Proof: second.Prove(paper), Consent: consent}
	return err
}

// HasPaperKey reports whether the file has a second key.
func (s File) HasPaperKey() bool { return s.PaperKey != genesis.PaperKey{} }

// Parse parses a public key file and verifies its proofs.
func Parse(data []byte) (File, error) {
	var s File
	if len(data) > maxSize {
		return s, fmt.Errorf("public key file of %d bytes, want at most %d", len(data), maxSize)
	}
	if err := format.CheckJSON("the public key file", data, format.First); err != nil {
		return s, err
	}
	if err := strict.Decode(data, &s); err != nil {
		return s, fmt.Errorf("public key file: %w", err)
	}
	if err := s.CheckOwner(); err != nil {
		return s, fmt.Errorf("public key file: %w", err)
	}
	if err := s.possession().Check(&s.Proof); err != nil {
		return s, fmt.Errorf("public key file of %s %s: %w", s.Role, s.Principal, err)
	}
	if !s.HasPaperKey() {
		return s, nil
	}
	if err := s.PaperKey.Check(s.possession()); err != nil {
		return s, fmt.Errorf("public key file of %s %s: %w", s.Role, s.Principal, err)
	}
	return s, nil
}

// ReadFile reads and verifies a public key file.
func ReadFile(path string) (File, error) { return ReadFrom(userfiles.Disk{}, path) }

// ReadFrom is [ReadFile] for a file of any store.
func ReadFrom(store userfiles.Store, path string) (File, error) {
	data, err := userfiles.Read(store, path, maxSize)
	if err != nil {
		return File{}, fmt.Errorf("reading a public key file: %w", err)
	}
	s, err := Parse(data)
	if err != nil {
		return File{}, fmt.Errorf("%s: %w", path, smallfile.NameKind(err, data))
	}
	return s, nil
}

// Format returns the content of the file, one member per line.
func (s File) Format() []byte {
	text := jsontext.Value(strict.Encode(s))
	if err := text.Indent(jsontext.WithIndent("  ")); err != nil {
		panic(fmt.Sprintf("publickey: own encoding is not JSON: %v", err))
	}
	return append(text, '\n')
}

// KeyID returns the id of the key.
func (s File) KeyID() envelope.KeyID { return envelope.KeyIDOf(s.PublicKey[:]) }

var errNotFounding = errors.New("its proof is for an existing cluster; create a file for a new genesis with: tallyvault key prove PUBLIC.json --key FILE --out NEW.json")

// Founder returns the entry for a genesis.
func (s File) Founder() (genesis.Principal, error) {
	if s.Cluster != ([16]byte{}) {
		return genesis.Principal{}, fmt.Errorf("public key file of %s %s: %w", s.Role, s.Principal, errNotFounding)
	}
	return genesis.Principal{Principal: s.Principal, Role: s.Role, DisplayName: s.DisplayName, PublicKey: s.PublicKey, Proof: s.Proof, PaperKey: s.PaperKey}, nil
}

// For checks that the file is for the cluster.
func (s File) For(cluster [16]byte) error {
	if s.Cluster == cluster {
		return nil
	}
	whose := fmt.Sprintf("cluster %x", s.Cluster)
	if s.Cluster == ([16]byte{}) {
		whose = "a genesis, not for an existing cluster"
	}
	return fmt.Errorf("public key file of %s %s: its proof is for %s; create a file for cluster %x with: tallyvault key prove PUBLIC.json --key FILE --genesis FILE --out NEW.json",
		s.Role, s.Principal, whose, cluster)
}

func (s File) possession() genesis.Possession {
	return genesis.Possession{Cluster: s.Cluster, Principal: s.Principal, Role: s.Role, Key: s.PublicKey}
}

// CheckOwner checks the name, the role and the display name.
func (s File) CheckOwner() error {
	if !oracle.ValidID(s.Principal) {
		return fmt.Errorf("principal %q: want a lower-case letter, then letters, digits, '-', '_' or '.', at most 64", s.Principal)
	}
	if !genesis.ValidRole(s.Role) {
		return fmt.Errorf("role %q: want admin, oracle, provider, payer or auditor", s.Role)
	}
	if err := genesis.CheckDisplayName(s.DisplayName); err != nil {
		return fmt.Errorf("display name %+q: %w", s.DisplayName, err)
	}
	return nil
}
