package genesis

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/signature"
)

// maxReason bounds the reason of an era, in bytes.
const maxReason = 512

// maxSignatureText bounds the text of one signature in an envelope.
const maxSignatureText = 160

// validate checks everything about an era that its file shows by itself. Only a node with
// the journal can check the rest.
func (s *SignedEra) validate() error {
	if err := s.validatePrevious(); err != nil {
		return err
	}
	if s.CreatedAt <= 0 || s.CreatedAt > maxCreatedAt {
		return errors.New("created_at: want unix ms")
	}
	if !PlainText(s.Reason, maxReason) {
		return fmt.Errorf("reason: want 1 to %d bytes of text without control characters", maxReason)
	}
	cp, err := proof.ReadCheckpoint([]byte(s.Checkpoint))
	if err != nil {
		return fmt.Errorf("checkpoint: %w", err)
	}
	if want := originIn(s.Cluster, s.Previous); cp.Origin != want || cp.Size == 0 || cp.Size > s.Start.Size {
		return fmt.Errorf("checkpoint: it is about %d leaves of %s, want 1 to %d leaves of %s", cp.Size, cp.Origin, s.Start.Size, want)
	}
	committee := Genesis{Nodes: s.Nodes, Faulty: s.Faulty, Cosigners: s.Cosigners, LogKey: s.LogKey, SealedLogKeys: s.SealedLogKeys}
	if err := committee.validateNodes(); err != nil {
		return err
	}
	if err := s.validateKeys(); err != nil {
		return err
	}
	// Every node must be able to append the file to the journal once it is signed.
	if bare := (envelope.Envelope{PayloadType: EraPayloadType, Payload: s.Envelope.Payload}); len(bare.JSON())+len(s.signers())*maxSignatureText >= proof.MaxLeaf {
		return fmt.Errorf("it is too long for a leaf of %d bytes", proof.MaxLeaf)
	}
	return nil
}

func (s *SignedEra) validatePrevious() error {
	number, hash, _ := strings.Cut(s.Previous, "-")
	var sum [32]byte
	if s.Number == 0 || number != strconv.FormatUint(s.Number-1, 10) || envelope.ParseHex(sum[:], hash) != nil || s.Number == 1 && s.Previous != FirstEra {
		return fmt.Errorf("era %d cannot follow era %q", s.Number, s.Previous)
	}
	return nil
}

// validateKeys checks that no key of the old seats and of the admins has another use.
func (s *SignedEra) validateKeys() error {
	used := map[[32]byte]bool{s.LogKey: true}
	names := map[string]bool{}
	for _, n := range s.Nodes {
		names[n.Name] = true
		for _, key := range n.SigningKeys() {
			used[key] = true
		}
	}
	take := func(key [32]byte) error {
		if _, err := signature.CheckPublicKey(key); err != nil {
			return err
		}
		if used[key] {
			return errors.New("its key is used twice")
		}
		used[key] = true
		return nil
	}
	for _, r := range s.RecoverySigners {
		if !validName(r.Node) || names[r.Node] {
			return fmt.Errorf("recovery signer %q: not a valid name, or named twice", r.Node)
		}
		names[r.Node] = true
		if err := take(r.RecoveryKey); err != nil {
			return fmt.Errorf("recovery signer %s: %w", r.Node, err)
		}
	}
	admins := map[string]bool{}
	for _, k := range s.AdminKeys {
		if !validName(k.Principal) || admins[k.Principal] {
			return fmt.Errorf("admin %q: not a valid name, or named twice", k.Principal)
		}
		admins[k.Principal] = true
		for _, key := range k.Keys() {
			if err := take(key); err != nil {
				return fmt.Errorf("admin %s: %w", k.Principal, err)
			}
		}
		admin := Principal{Principal: k.Principal, Role: RoleAdmin, PublicKey: k.PublicKey, Proof: k.Proof, PaperKey: k.PaperKey}
		if err := admin.checkProofs(s.Cluster); err != nil {
			return fmt.Errorf("admin %s: %w", k.Principal, err)
		}
	}
	return nil
}
