package claim

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/signature"
	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/oracle"
)

// SampleFormat is the value of the member "format" in the file of a sample.
const SampleFormat = "tallyvault sample v1"

// Sample is the file that the verifier and the payer hand to each other. All bytes are in hex.
type Sample struct {
	Format     string `json:"format"`
	Claim      string `json:"claim"`
	Count      int    `json:"count"`
	Commitment string `json:"commitment"` // SHA-256 of the secret
	Verifier   Signed `json:"verifier"`
	Number     string `json:"number,omitempty"`
	Earlier    int    `json:"earlier,omitempty"` // earlier answers of the payer for meters of this request
	Payer      Signed `json:"payer,omitzero"`
	Secret     string `json:"secret,omitempty"`
	// Readings are the identities of the open readings that take part, by meter.
	Readings map[string][]string `json:"readings"`
}

// Signed is a signature with its public key.
type Signed struct {
	Key       string `json:"key"`
	Signature string `json:"signature"`
}

func sum(parts ...[]byte) []byte {
	digest := sha256.Sum256(slices.Concat(parts...))
	return digest[:]
}

// bytesOf returns nil unless a text has so many bytes in hex.
func bytesOf(text string, size int) []byte {
	if b, err := hex.DecodeString(text); err == nil && len(b) == size && hex.EncodeToString(b) == text {
		return b
	}
	return nil
}

// ReadingsHash identifies the readings: it is over one line for each, with its meter and its identity, in order.
func (s *Sample) ReadingsHash() string {
	var lines []byte
	for _, meter := range slices.Sorted(maps.Keys(s.Readings)) {
		for _, id := range s.Readings[meter] {
			lines = fmt.Appendf(lines, "%s %s\n", meter, id)
		}
	}
	return hex.EncodeToString(sum(lines))
}

// message returns the bytes that are signed for a part. No command has such a payload type.
func message(part, format string, args ...any) []byte {
	return envelope.PAE("text/vnd.tallyvault.sample-"+part+".v1", fmt.Appendf(nil, format, args...))
}

func (s *Sample) request() []byte {
	return message("request", "%s\n%s\n%d\n%s\n", s.Claim, s.ReadingsHash(), s.Count, s.Commitment)
}

func (s *Sample) answer() []byte {
	return message("answer", "%x\n%s\n%d\n", sum(s.request()), s.Number, s.Earlier)
}

// secret follows from the verifier's key, so she has no file to keep or to lose.
func (s *Sample) secret(key crypto.Signer) ([]byte, error) {
	sig, err := keysign.Sign(key, message("secret", "%s\n%s\n%d\n", s.Claim, s.ReadingsHash(), s.Count))
	return sum(sig[:]), err
}

func sign(key crypto.Signer, text []byte) (Signed, error) {
	public, _ := keysign.Public(key) // Sign has the same error
	sig, err := keysign.Sign(key, text)
	return Signed{hex.EncodeToString(public[:]), hex.EncodeToString(sig[:])}, err
}

// KeyID returns the id of the key.
func (s Signed) KeyID() envelope.KeyID {
	return envelope.KeyIDOf(bytesOf(s.Key, ed25519.PublicKeySize))
}

func (s Signed) covers(text []byte) bool {
	raw, sig := bytesOf(s.Key, ed25519.PublicKeySize), bytesOf(s.Signature, ed25519.SignatureSize)
	if raw == nil || sig == nil {
		return false
	}
	key, err := signature.CheckPublicKey([32]byte(raw))
	return err == nil && key.Verify(text, (*[64]byte)(sig))
}

// NewSample returns the verifier's request. The same values give the same request.
func NewSample(key crypto.Signer, n Name, readings map[string][]string, count int) (*Sample, error) {
	s := &Sample{Format: SampleFormat, Claim: n.String(), Count: count, Readings: readings}
	secret, err := s.secret(key)
	if err != nil {
		return nil, err
	}
	if again, err := s.secret(key); err != nil || !bytes.Equal(again, secret) {
		return nil, cmp.Or(err, errors.New("this token adds randomness to its signatures, so it could never reveal the secret of a sample: use another key of the verifier"))
	}
	s.Commitment = hex.EncodeToString(sum(secret))
	s.Verifier, err = sign(key, s.request())
	return s, err
}

// Answer adds the payer's random number. The caller must answer only once for the same readings, and count
// the earlier answers that overlap this one.
func (s *Sample) Answer(key crypto.Signer, number [32]byte, earlier int) (err error) {
	s.Number, s.Earlier = hex.EncodeToString(number[:]), earlier
	s.Payer, err = sign(key, s.answer())
	return err
}

// Reveal adds the verifier's secret.
func (s *Sample) Reveal(key crypto.Signer) error {
	secret, err := s.secret(key)
	if err != nil {
		return err
	}
	if hex.EncodeToString(sum(secret)) != s.Commitment {
		return errors.New("another key has requested this sample, and only that one knows its secret: use it, also after a rotation")
	}
	s.Secret = hex.EncodeToString(secret)
	return nil
}

// hasPlainReadings reports whether no other list can have the hash of the readings.
func (s *Sample) hasPlainReadings() bool {
	for meter, ids := range s.Readings {
		if !oracle.ValidID(meter) || len(ids) == 0 || slices.ContainsFunc(ids, func(id string) bool { return bytesOf(id, sha256.Size) == nil }) {
			return false
		}
	}
	return true
}

// Check verifies all parts that the sample has so far. The caller checks who holds the two keys.
func (s *Sample) Check() error {
	_, err := ParseName(s.Claim)
	switch secret := bytesOf(s.Secret, sha256.Size); {
	case s.Format != SampleFormat:
		return fmt.Errorf("its format is %.40q, not %q", s.Format, SampleFormat)
	case err != nil:
		return err
	case s.Count < 1 || s.Count > len(s.Readings) || !s.hasPlainReadings() || !s.Verifier.covers(s.request()):
		return errors.New("the verifier's signature does not fit: the request or its readings were changed")
	case s.Number == "" && s.Secret == "":
		return nil
	case bytesOf(s.Number, sha256.Size) == nil || !s.Payer.covers(s.answer()) || s.Payer.Key == s.Verifier.Key:
		return errors.New("it has no signature of the payer that fits its number and its request")
	case s.Secret != "" && (secret == nil || hex.EncodeToString(sum(secret)) != s.Commitment):
		return errors.New("its secret is not the one to which the verifier committed")
	}
	return nil
}

// Draw verifies a complete sample, and returns its meters in the order of the draw.
func (s *Sample) Draw() ([]string, error) {
	if err := s.Check(); err != nil {
		return nil, err
	}
	if s.Secret == "" {
		return nil, errors.New("it is not drawn yet: the payer must respond, and then the verifier must reveal their secret")
	}
	return s.Order(slices.Collect(maps.Keys(s.Readings)))[:s.Count], nil
}

// Order returns any meters in the order of a complete sample's draw.
func (s *Sample) Order(meters []string) []string {
	seed := slices.Concat(sum(s.request()), bytesOf(s.Secret, sha256.Size), bytesOf(s.Number, sha256.Size))
	ranks := map[string][]byte{}
	for _, meter := range meters {
		ranks[meter] = sum(seed, []byte(meter))
	}
	return slices.SortedFunc(maps.Keys(ranks), func(a, b string) int { return bytes.Compare(ranks[a], ranks[b]) })
}

// Overlaps reports whether two samples could draw the same row. The later one is then a redraw.
func (s *Sample) Overlaps(other *Sample) bool {
	if s.Claim != other.Claim {
		return false
	}
	for meter := range s.Readings {
		if _, shared := other.Readings[meter]; shared {
			return true
		}
	}
	return false
}
