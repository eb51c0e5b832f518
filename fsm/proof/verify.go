package proof

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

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
		s = "cosignatures of " + shown(e.Group) + ": " + s
	}
	separator := ": "
	for _, name := range e.Valid {
		s, separator = s+separator+shown(name), ", "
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
	cp, sigs, err := t.open(signed)
	if err != nil {
		return Checkpoint{}, nil, err
	}
	valid, err := t.count(cp.Origin, sigs)
	if err != nil {
		return Checkpoint{}, nil, err
	}
	return cp, valid, nil
}

// VerifiedNote is like VerifyCheckpoint, and returns the note without the lines that it has not verified. Use it before
// passing a note on: a false line would make other verifiers refuse the note.
func (t PolicyFile) VerifiedNote(signed []byte) (Checkpoint, []byte, error) {
	cp, sigs, err := t.open(signed)
	if err == nil {
		_, err = t.count(cp.Origin, sigs)
	}
	if err != nil {
		return Checkpoint{}, nil, err
	}
	verified := []byte(cp.Text() + "\n")
	for _, sig := range sigs {
		verified = append(verified, sigPrefix+sig.Name+" "+sig.Base64+"\n"...)
	}
	return cp, verified, nil
}

// open returns the valid signatures of the policy's keys.
func (t PolicyFile) open(signed []byte) (Checkpoint, []note.Signature, error) {
	cp, err := ReadCheckpoint(signed)
	if err != nil {
		return cp, nil, &Error{PartCheckpoint, err}
	}
	if len(t.Logs) > 0 && !slices.ContainsFunc(t.Logs, func(l Log) bool { return l.Origin == cp.Origin }) {
		return cp, nil, refuse(PartPolicy, "the checkpoint's origin is %q, the policy's %q", cp.Origin, t.Logs[0].Origin[:min(len(t.Logs[0].Origin), maxNameLen)])
	}
	n, err := note.Open(signed, policyVerifiers{t, cp})
	if unknown, ok := errors.AsType[*note.UnverifiedNoteError](err); ok && len(t.Logs) == 0 {
		n, err = unknown.Note, nil
	}
	if err != nil {
		return cp, nil, &Error{PartSignature, t.explain(err)}
	}
	for _, sig := range slices.Concat(n.Sigs, n.UnverifiedSigs) {
		if _, err := decode64(sig.Base64); err != nil {
			return cp, nil, refuse(PartSignature, "line of %q: %w", clip(sig.Name), err)
		}
	}
	return cp, n.Sigs, nil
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
	has := func(k noteKey) bool {
		return k.verifiable() && slices.ContainsFunc(sigs, func(s note.Signature) bool { return s.Name == k.name && s.Hash == k.hash() })
	}
	if len(t.Logs) > 0 && !slices.ContainsFunc(t.Logs, func(l Log) bool { return l.Origin == origin && has(l.key()) }) {
		return nil, refuse(PartSignature, "the log %q has not signed", origin)
	}
	var valid []string
	for _, w := range t.Witnesses {
		if has(w.key()) {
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
		if w.KeyName == bad.Name && w.key().hash() == bad.Hash {
			return fmt.Errorf("the cosignature of %s is not valid for this checkpoint", shown(w.Name))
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
	var keys []noteKey
	for _, l := range v.policy.Logs {
		if l.Origin == name && name == v.checkpoint.Origin {
			keys = append(keys, l.key())
		}
	}
	for _, w := range v.policy.Witnesses {
		if w.KeyName == name {
			keys = append(keys, w.key())
		}
	}
	for _, k := range keys {
		if k.verifiable() && k.hash() == hash {
			return keyVerifier{k, v.checkpoint}, nil
		}
	}
	return nil, &note.UnknownVerifierError{Name: name, KeyHash: hash}
}

// keyVerifier is a note.Verifier. checkpoint is the parsed text of the note.
type keyVerifier struct {
	key        noteKey
	checkpoint Checkpoint
}

func (v keyVerifier) Name() string    { return v.key.name }
func (v keyVerifier) KeyHash() uint32 { return v.key.hash() }

func (v keyVerifier) Verify(text, sig []byte) bool {
	return string(text) == v.checkpoint.Text() && v.key.verify(v.checkpoint, sig)
}
