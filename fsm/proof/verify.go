package proof

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/sumdb/note"
)

// A Part names the part of some evidence in which an [Error] was found.
type Part string

// The parts of a receipt file, in the order in which they are checked.
const (
	PartHeader     Part = "header"
	PartLeaf       Part = "leaf"
	PartIndex      Part = "index"
	PartPath       Part = "proof path"
	PartCheckpoint Part = "checkpoint"
	PartSignature  Part = "checkpoint signature"
	PartPolicy     Part = "policy"
	// PartInclusion: the checkpoint is valid and every part has the right form, but
	// leaf, index and path do not lead to the root. It is impossible to determine which
	// of the three was altered.
	PartInclusion Part = "inclusion (leaf, index or proof path)"
)

// An Error reports which part of some evidence was refused, and the reason.
type Error struct {
	Part Part
	Err  error
}

func (e *Error) Error() string { return string(e.Part) + ": " + e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

func refuse(part Part, format string, args ...any) error {
	return &Error{Part: part, Err: fmt.Errorf(format, args...)}
}

// A QuorumError reports that too few members of a group cosigned. Valid has the short names of
// those that did, in the policy's order.
type QuorumError struct {
	Group             string
	Needed, Witnesses int
	Valid             []string
}

// Outside reports whether the outside witnesses of a cluster are lacking.
func (e *QuorumError) Outside() bool { return e.Group == groupOutside }

func (e *QuorumError) Error() string {
	s := fmt.Sprintf("%d of %d needed, %d valid", e.Needed, e.Witnesses, len(e.Valid))
	if e.Group != groupCommittee {
		s = "cosignatures of " + e.Group + ": " + s
	}
	if len(e.Valid) > 0 {
		s += ": " + strings.Join(e.Valid, ", ")
	}
	return s
}

// maxNoteSize bounds the input of VerifyCheckpoint. A signed note may have up to a
// hundred signature lines, which fit.
const maxNoteSize = 64 << 10

// VerifyCheckpoint verifies a signed note under the policy of a committee; see [PolicyFile.VerifyCheckpoint].
func VerifyCheckpoint(p Policy, signed []byte) (Checkpoint, []string, error) {
	if err := p.Validate(); err != nil {
		return Checkpoint{}, nil, &Error{PartPolicy, err}
	}
	return p.File().VerifyCheckpoint(signed)
}

// VerifyCheckpoint verifies a signed note. It returns the checkpoint and the short names of the
// witnesses that cosigned it, in the policy's order. Without logs, it verifies only cosignatures.
//
// Signatures by unknown keys are ignored, as the format of signed notes requires, and
// only the first of several signatures by one key counts. An invalid signature by a
// known key is refused even if there are enough valid ones, because it shows that the
// note was altered.
func (t PolicyFile) VerifyCheckpoint(signed []byte) (Checkpoint, []string, error) {
	cp, err := ReadCheckpoint(signed)
	if err != nil {
		return Checkpoint{}, nil, &Error{PartCheckpoint, err}
	}
	if _, known := t.log(cp.Origin); !known && len(t.Logs) > 0 {
		return Checkpoint{}, nil, refuse(PartPolicy, "the checkpoint's origin is %q, the policy's %q", cp.Origin, t.Logs[0].Origin)
	}
	n, err := note.Open(signed, policyVerifiers{t, cp})
	if unknown, ok := errors.AsType[*note.UnverifiedNoteError](err); ok && len(t.Logs) == 0 {
		n, err = unknown.Note, nil
	}
	if err != nil {
		return Checkpoint{}, nil, &Error{PartSignature, t.explain(err)}
	}
	for _, sig := range append(n.Sigs, n.UnverifiedSigs...) {
		if _, err := decode64(sig.Base64); err != nil {
			return Checkpoint{}, nil, refuse(PartSignature, "line of %q: %w", sig.Name, err)
		}
	}
	valid, err := t.count(cp.Origin, n.Sigs)
	if err != nil {
		return Checkpoint{}, nil, err
	}
	return cp, valid, nil
}

// ReadCheckpoint reads the text of a signed note without verifying signatures, so that
// the caller can select the policy. It splits the note exactly as note.Open does.
func ReadCheckpoint(signed []byte) (Checkpoint, error) {
	if len(signed) > maxNoteSize {
		return Checkpoint{}, fmt.Errorf("signed note of %d bytes, want at most %d", len(signed), maxNoteSize)
	}
	end := bytes.LastIndex(signed, []byte("\n\n"))
	if end < 0 {
		return Checkpoint{}, errors.New("no empty line separates text and signatures")
	}
	return ParseCheckpoint(string(signed[:end+1]))
}

// count applies the policy to verified signatures.
func (t PolicyFile) count(origin string, sigs []note.Signature) ([]string, error) {
	has := func(name string, hash uint32) bool {
		return slices.ContainsFunc(sigs, func(s note.Signature) bool { return s.Name == name && s.Hash == hash })
	}
	if l, named := t.log(origin); named && !has(origin, keyHash(origin, algEd25519, l.Key)) {
		return nil, refuse(PartSignature, "the log %q has not signed", origin)
	}
	var valid []string
	for _, w := range t.Witnesses {
		if has(w.KeyName, keyHash(w.KeyName, algCosignatureV1, w.Key)) {
			valid = append(valid, w.Name)
		}
	}
	if lacking := t.unmet(t.Quorum, valid); t.Quorum != NoQuorum && lacking != nil {
		return nil, &Error{PartPolicy, lacking}
	}
	return valid, nil
}

// explain adds the name of the signer to an error of note.Open.
func (t PolicyFile) explain(err error) error {
	if _, ok := errors.AsType[*note.UnverifiedNoteError](err); ok {
		return errors.New("neither the log nor any witness of the policy has signed")
	}
	bad, ok := errors.AsType[*note.InvalidSignatureError](err)
	if !ok {
		return err
	}
	for _, w := range t.Witnesses {
		if w.KeyName == bad.Name && keyHash(w.KeyName, algCosignatureV1, w.Key) == bad.Hash {
			return fmt.Errorf("the cosignature of %s is not valid for this checkpoint", w.Name)
		}
	}
	return fmt.Errorf("the signature of the log %q is not valid for this checkpoint", bad.Name)
}

// policyVerifiers has the keys of a policy in the form that note.Open requires.
type policyVerifiers struct {
	policy     PolicyFile
	checkpoint Checkpoint
}

func (v policyVerifiers) Verifier(name string, hash uint32) (note.Verifier, error) {
	if l, named := v.policy.log(name); named && name == v.checkpoint.Origin && hash == keyHash(name, algEd25519, l.Key) {
		return note.NewVerifier(LogVKey(name, l.Key))
	}
	for _, w := range v.policy.Witnesses {
		if name == w.KeyName && hash == keyHash(name, algCosignatureV1, w.Key) {
			return cosignatureVerifier{name, hash, w.Key, v.checkpoint}, nil
		}
	}
	return nil, &note.UnknownVerifierError{Name: name, KeyHash: hash}
}

// cosignatureVerifier is a note.Verifier for cosignature/v1. checkpoint is the parsed
// text of the note.
type cosignatureVerifier struct {
	name       string
	hash       uint32
	key        [32]byte
	checkpoint Checkpoint
}

func (v cosignatureVerifier) Name() string    { return v.name }
func (v cosignatureVerifier) KeyHash() uint32 { return v.hash }

func (v cosignatureVerifier) Verify(text, sig []byte) bool {
	c, err := ParseCosignature(sigLine(v.name, v.hash, sig))
	return err == nil && string(text) == v.checkpoint.Text() && c.Verify(v.key, v.checkpoint)
}
