package proof

import (
	stded25519 "crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/cloudflare/circl/sign/mldsa/mldsa44"
)

// Signature types of signed notes, from c2sp.org/signed-note.
const (
	algEd25519       = 0x01
	algECDSA         = 0x02
	algCosignatureV1 = 0x04
	algRFC6962       = 0x05
	algMLDSA         = 0x06
)

// A noteKey is a verifier key of any signature type. A key of a type that this package cannot verify never signs.
type noteKey struct {
	name   string
	alg    byte
	public string
}

// keyOf returns the key of a [Log] or [Witness], whose Ed25519 keys have the type alg.
func keyOf(name string, alg byte, ed [32]byte, other string) noteKey {
	if other != "" {
		return noteKey{name, other[0], other[1:]}
	}
	return noteKey{name, alg, string(ed[:])}
}

// fields is the inverse of keyOf.
func (k noteKey) fields(alg byte) (name string, ed [32]byte, other string) {
	if k.alg != alg {
		return k.name, ed, string(append([]byte{k.alg}, k.public...))
	}
	return k.name, [32]byte([]byte(k.public)), ""
}

// hash returns the short identifier of the key in signature lines.
func (k noteKey) hash() uint32 {
	hashed := append([]byte(k.name), '\n', k.alg)
	switch k.alg {
	case algECDSA:
		hashed = []byte(k.public)
	case algRFC6962:
		logID := sha256.Sum256([]byte(k.public))
		hashed = append(hashed, logID[:]...)
	default:
		hashed = append(hashed, k.public...)
	}
	sum := sha256.Sum256(hashed)
	return binary.BigEndian.Uint32(sum[:])
}

// String returns the vkey.
func (k noteKey) String() string {
	return fmt.Sprintf("%s+%08x+%s", k.name, k.hash(), encode64(append([]byte{k.alg}, k.public...)))
}

// parseVKey accepts exactly the texts that String writes.
func parseVKey(s string) (noteKey, error) {
	name, rest, _ := strings.Cut(s, "+")
	_, key64, _ := strings.Cut(rest, "+")
	if !isWord(name) || !utf8.ValidString(name) {
		return noteKey{}, fmt.Errorf("vkey %q does not begin with a name", clip(s))
	}
	typed, err := decode64(key64)
	if err != nil {
		return noteKey{}, err
	}
	if len(typed) < 2 {
		return noteKey{}, fmt.Errorf("vkey %q has no key: want NAME+HASH+KEY", clip(s))
	}
	k := noteKey{name, typed[0], string(typed[1:])}
	size := map[byte]int{algEd25519: stded25519.PublicKeySize, algCosignatureV1: stded25519.PublicKeySize, algMLDSA: mldsa44.PublicKeySize}[k.alg]
	if size > 0 && len(k.public) != size {
		return noteKey{}, fmt.Errorf("vkey %q has a key of %d bytes, want %d for type %#02x", clip(s), len(k.public), size, k.alg)
	}
	if k.String() != s {
		return noteKey{}, fmt.Errorf("vkey %q has the key hash of another key", clip(s))
	}
	return k, nil
}

// verifiable reports whether this package knows the type of the key.
func (k noteKey) verifiable() bool {
	return k.alg == algEd25519 || k.alg == algCosignatureV1 || k.alg == algMLDSA
}

// verify verifies the bytes that follow the key hash in a signature line.
func (k noteKey) verify(cp Checkpoint, sig []byte) bool {
	if k.alg == algEd25519 {
		return len(k.public) == stded25519.PublicKeySize && stded25519.Verify([]byte(k.public), []byte(cp.Text()), sig)
	}
	if len(sig) < timestampSize {
		return false
	}
	at, sig := binary.BigEndian.Uint64(sig), sig[timestampSize:]
	if k.alg == algCosignatureV1 {
		return len(k.public) == stded25519.PublicKeySize && stded25519.Verify([]byte(k.public), CosignedMessage(at, cp), sig)
	}
	var public mldsa44.PublicKey
	return k.alg == algMLDSA && len(k.name) <= maxNameLen && len(sig) == mldsa44.SignatureSize && public.UnmarshalBinary([]byte(k.public)) == nil &&
		mldsa44.Verify(&public, subtreeMessage(k.name, at, cp), nil, sig)
}

// signatureIn returns the bytes that follow the key hash, if a signature line names this key.
func (k noteKey) signatureIn(line string) (sig []byte, named bool) {
	text, named := strings.CutPrefix(line, sigPrefix+k.name+" ")
	text, whole := strings.CutSuffix(text, "\n")
	if !named || !whole {
		return nil, false
	}
	raw, err := decode64(text)
	if err != nil || len(raw) < keyHashSize || binary.BigEndian.Uint32(raw) != k.hash() {
		return nil, false
	}
	return raw[keyHashSize:], true
}

// subtreeMessage returns the bytes that an ML-DSA-44 cosigner signs for a whole tree.
func subtreeMessage(name string, unixSeconds uint64, cp Checkpoint) []byte {
	m := append(append([]byte("subtree/v1\n\x00"), byte(len(name))), name...)
	m = binary.BigEndian.AppendUint64(m, unixSeconds)
	m = append(append(m, byte(len(cp.Origin))), cp.Origin...)
	m = binary.BigEndian.AppendUint64(m, 0) // the first leaf
	m = binary.BigEndian.AppendUint64(m, cp.Size)
	return append(m, cp.Root[:]...)
}

// An MLDSACosigner cosigns checkpoints with ML-DSA-44, which quantum computers cannot forge.
type MLDSACosigner struct {
	key     noteKey
	private *mldsa44.PrivateKey
}

// NewMLDSACosigner returns the cosigner with a name of at most 255 bytes and the seed of a private key.
func NewMLDSACosigner(name string, seed [mldsa44.SeedSize]byte) *MLDSACosigner {
	public, private := mldsa44.NewKeyFromSeed(&seed)
	return &MLDSACosigner{noteKey{name, algMLDSA, string(public.Bytes())}, private}
}

// VKey returns its verifier key.
func (s *MLDSACosigner) VKey() string { return s.key.String() }

// Cosign returns a signature line with its newline. It uses the deterministic variant of FIPS 204.
func (s *MLDSACosigner) Cosign(unixSeconds uint64, cp Checkpoint) string {
	sig := make([]byte, mldsa44.SignatureSize)
	_ = mldsa44.SignTo(s.private, subtreeMessage(s.key.name, unixSeconds, cp), nil, false, sig) // only a long context or a lack of randomness fails
	return sigLine(s.key.name, s.key.hash(), append(binary.BigEndian.AppendUint64(nil, unixSeconds), sig...))
}
