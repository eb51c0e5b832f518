//go:build system

package transport_test

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
)

// seedStaysSecret: no answer of the story contains a seed of the state, from which receipts
// get their salts. Package fsm exports no seed, so this computes all of them from the leaves.
func (s *story) seedStaysSecret(t *testing.T) {
	var seed [32]byte
	salts := 0
	everything := bytes.Join(s.answers.bodies, []byte("\n"))
	journal := s.Nodes[0].Cluster.Journal()
	if err := journal.Leaves(0, journal.Size(), func(i uint64, leaf []byte) error {
		if leaf[0] != fsm.LeafReceipt {
			length := binary.BigEndian.AppendUint32(nil, uint32(len(leaf)))
			seed = sha256.Sum256(slices.Concat(seed[:], length, leaf))
			for _, form := range []string{string(seed[:]), hex.EncodeToString(seed[:]), base64.RawStdEncoding.EncodeToString(seed[:]), base64.RawURLEncoding.EncodeToString(seed[:])} {
				if bytes.Contains(everything, []byte(form)) {
					t.Errorf("an answer contains the seed after leaf %d", i)
				}
			}
			return nil
		}
		salt := hmac.New(sha256.New, seed[:])
		salt.Write(binary.BigEndian.AppendUint64(nil, i))
		if !bytes.Contains(leaf, []byte(hex.EncodeToString(salt.Sum(nil)[:16]))) {
			t.Errorf("leaf %d: the salt does not come from the seed that this test computes", i)
		}
		salts++
		return nil
	}); err != nil || salts == 0 {
		t.Errorf("%d salts, %v", salts, err)
	}
}
