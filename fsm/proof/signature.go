package proof

import (
	"cmp"
	stded25519 "crypto/ed25519"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cloudflare/circl/sign/ed25519"
)

const (
	sigPrefix     = "— " // every signature line begins with an em dash and a space
	keyHashSize   = 4
	timestampSize = 8
)

// keyHash returns the short identifier of an Ed25519 key in signature lines.
func keyHash(name string, alg byte, pub [32]byte) uint32 { return keyOf(name, alg, pub, "").hash() }

// LogVKey returns the verifier key of a log, whose name is the origin.
func LogVKey(origin string, pub [32]byte) string { return keyOf(origin, algEd25519, pub, "").String() }

// CosignerVKey returns the verifier key of a cosigner.
func CosignerVKey(name string, pub [32]byte) string {
	return keyOf(name, algCosignatureV1, pub, "").String()
}

// SignLog signs a checkpoint with the log key of its origin and returns the
// signature line with its newline.
func SignLog(origin string, priv ed25519.PrivateKey, cp Checkpoint) (string, error) {
	if err := checkName(origin); err != nil {
		return "", fmt.Errorf("sign checkpoint: origin: %w", err)
	}
	if cp.Origin != origin {
		return "", fmt.Errorf("sign checkpoint: the key is %q's, the checkpoint %q's", origin, cp.Origin)
	}
	if len(priv) != ed25519.PrivateKeySize {
		return "", errors.New("sign checkpoint: not an Ed25519 private key")
	}
	hash := keyHash(origin, algEd25519, publicKey(priv))
	return sigLine(origin, hash, ed25519.Sign(priv, []byte(cp.Text()))), nil
}

func publicKey(priv ed25519.PrivateKey) [32]byte {
	return [32]byte(priv[ed25519.SeedSize:])
}

func sigLine(name string, hash uint32, sig []byte) string {
	raw := binary.BigEndian.AppendUint32(nil, hash)
	return sigPrefix + name + " " + encode64(append(raw, sig...)) + "\n"
}

// A Cosignature is the signed statement of one node that it computed a checkpoint's
// root itself. Time is in Unix seconds.
type Cosignature struct {
	Name    string
	KeyHash uint32
	Time    uint64
	Sig     [64]byte
}

// CosignedMessage returns the bytes that a cosigner signs. It is exported so that the
// replicated rules can verify cosignatures with their pinned verifier.
func CosignedMessage(unixSeconds uint64, cp Checkpoint) []byte {
	return []byte("cosignature/v1\ntime " + strconv.FormatUint(unixSeconds, 10) + "\n" + cp.Text())
}

// Cosign signs a checkpoint at the given time. Existing signers of this format read the
// clock themselves, which is forbidden in the layers below cluster.
func Cosign(name string, priv ed25519.PrivateKey, unixSeconds uint64, cp Checkpoint) Cosignature {
	sig := [64]byte(ed25519.Sign(priv, CosignedMessage(unixSeconds, cp)))
	return NewCosignature(name, publicKey(priv), unixSeconds, sig)
}

// NewCosignature returns a cosignature that the owner of pub made, given its parts.
func NewCosignature(name string, pub [32]byte, unixSeconds uint64, sig [64]byte) Cosignature {
	return Cosignature{Name: name, KeyHash: keyHash(name, algCosignatureV1, pub), Time: unixSeconds, Sig: sig}
}

// Line returns the cosignature as a line of a signed note, with its newline.
func (c Cosignature) Line() string {
	raw := binary.BigEndian.AppendUint64(nil, c.Time)
	return sigLine(c.Name, c.KeyHash, append(raw, c.Sig[:]...))
}

// ParseCosignature accepts exactly the lines that Line writes.
func ParseCosignature(line string) (Cosignature, error) {
	body, ok := strings.CutPrefix(line, sigPrefix)
	if !ok || !strings.HasSuffix(body, "\n") {
		return Cosignature{}, errors.New("cosignature: not a signature line")
	}
	name, b64, _ := strings.Cut(strings.TrimSuffix(body, "\n"), " ")
	if err := checkName(name); err != nil {
		return Cosignature{}, fmt.Errorf("cosignature: %w", err)
	}
	raw, err := decode64(b64)
	if err != nil {
		return Cosignature{}, fmt.Errorf("cosignature: %w", err)
	}
	c := Cosignature{Name: name}
	if len(raw) != keyHashSize+timestampSize+len(c.Sig) {
		return Cosignature{}, fmt.Errorf("cosignature: %d bytes, want %d", len(raw), keyHashSize+timestampSize+len(c.Sig))
	}
	c.KeyHash = binary.BigEndian.Uint32(raw)
	c.Time = binary.BigEndian.Uint64(raw[keyHashSize:])
	copy(c.Sig[:], raw[keyHashSize+timestampSize:])
	return c, nil
}

// By reports whether the cosignature names the key of a witness. It does not verify it.
func (c Cosignature) By(w Witness) bool {
	return c.Name == w.KeyName && c.KeyHash == w.key().hash()
}

// Verify reports whether the owner of pub cosigned cp under c's name and time.
//
// It uses crypto/ed25519 because all independent verifiers of this format do. A
// cosignature that is valid only by a looser rule would be useless outside. An existing
// verifier would add a dependency for these three lines.
func (c Cosignature) Verify(pub [32]byte, cp Checkpoint) bool {
	return c.KeyHash == keyHash(c.Name, algCosignatureV1, pub) &&
		stded25519.Verify(pub[:], CosignedMessage(c.Time, cp), c.Sig[:])
}

// Assemble writes the signed note: the log's line, then the cosignatures ordered by
// name, so that nodes with the same set publish the same bytes. Of two cosignatures by
// one key it keeps the earlier one, since readers count one for each key.
func Assemble(cp Checkpoint, logLine string, cosigs []Cosignature) []byte {
	sorted := slices.Clone(cosigs)
	slices.SortFunc(sorted, func(a, b Cosignature) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.KeyHash, b.KeyHash),
			cmp.Compare(a.Time, b.Time), slices.Compare(a.Sig[:], b.Sig[:]))
	})
	sorted = slices.CompactFunc(sorted, func(a, b Cosignature) bool {
		return a.Name == b.Name && a.KeyHash == b.KeyHash
	})
	out := []byte(cp.Text() + "\n" + logLine)
	for _, c := range sorted {
		out = append(out, c.Line()...)
	}
	return out
}
