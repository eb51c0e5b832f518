package proof

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/tlog"
)

// LeafEra is the first byte of the journal's leaf with an era file. The file follows.
const LeafEra = 0x04

// RecoverySigner is a seat of a committee whose recovery key signs the file of the next era.
type RecoverySigner struct {
	Node        string   `json:"node"`
	RecoveryKey [32]byte `json:"recovery_key"`
}

// Founding is the beginning of a policy chain.
type Founding struct {
	Policy Policy
	// Nodes are the nodes of the policy. Only a new era needs them.
	Nodes []PolicyNode
	// ReadEra reads an era file and verifies the signatures of all keys that it names.
	// Without it, a chain with eras is refused.
	ReadEra func(file []byte) (*Era, error)
	// Received are eras whose files the verifier received by hand. The history contains them
	// even if the chain does not prove them.
	Received []*Era
}

// Era has the parts of an era file that a policy chain needs.
type Era struct {
	Number    uint64 // that of genesis is 0
	Origin    string // of the era before
	CreatedAt int64  // unix ms
	Start     uint64 // number of leaves before the file's own leaf
	// Checkpoint is the newest final checkpoint of the era before.
	Checkpoint []byte
	Policy     Policy
	Nodes      []PolicyNode
	Signers    []RecoverySigner
	// Trusted means that the verifier received this very file by hand, as a genesis. It then
	// needs no recovery keys.
	Trusted bool
}

// CheckRecovery checks that recovery keys of a majority of a committee sign an era file, and
// no others.
func CheckRecovery(committee []PolicyNode, signers []RecoverySigner) error {
	for _, s := range signers {
		if !slices.ContainsFunc(committee, func(n PolicyNode) bool { return n.Node == s.Node && n.RecoveryKey == s.RecoveryKey }) {
			return &RecoveryError{Foreign: s.Node}
		}
	}
	if needed := len(committee)/2 + 1; len(signers) < needed {
		return &RecoveryError{Needed: needed, Nodes: len(committee), Signers: len(signers)}
	}
	return nil
}

// A RecoveryError reports that the recovery keys under an era file are not those of a
// majority of the committee.
type RecoveryError struct {
	Foreign                string // a signer that has no seat with this key, or ""
	Needed, Nodes, Signers int
}

func (e *RecoveryError) Error() string {
	if e.Foreign != "" {
		return fmt.Sprintf("%s is no node of the committee with this recovery key", e.Foreign)
	}
	return fmt.Sprintf("recovery keys of %d nodes sign it, %d of %d are needed", e.Signers, e.Needed, e.Nodes)
}

// An EraStep proves that a new era continues the journal. File is a receipt file: its leaf
// is the era file, under a checkpoint of the new committee. Path proves that the tree of this
// checkpoint continues that of the last final checkpoint of the era before, which is in the
// era file.
type EraStep struct {
	File []byte
	Path tlog.TreeProof
}

func (s *EraStep) format(out []byte) []byte {
	out = fmt.Appendf(out, "era %d %d\n", len(s.File), len(s.Path))
	out = append(out, s.File...)
	for _, h := range s.Path {
		out = append(out, encode64(h[:])+"\n"...)
	}
	return out
}

// cutEra reads the lines after the first one of an era step.
func cutEra(fields []string, data []byte) (s *EraStep, rest []byte, err error) {
	s = new(EraStep)
	if s.File, rest, err = cutFile(fields[1], data); err != nil {
		return nil, nil, err
	}
	hashes, err := strconv.Atoi(fields[2])
	if err != nil || strconv.Itoa(hashes) != fields[2] || hashes < 0 || hashes > 2*maxPath {
		return nil, nil, fmt.Errorf("%q is no number of hashes", clip(fields[2]))
	}
	for range hashes {
		line, after, ok := strings.Cut(string(rest[:min(len(rest), hashLine)]), "\n")
		if !ok || after != "" {
			return nil, nil, errors.New("a hash is cut short or too long")
		}
		h, err := parseHash(line)
		if err != nil {
			return nil, nil, err
		}
		s.Path, rest = append(s.Path, h), rest[hashLine:]
	}
	return s, rest, nil
}

// hashLine is the length of a line with a hash in base64.
const hashLine = 45

// verify verifies the step against the policy before it.
func (s *EraStep) verify(before PolicyVersion, read func([]byte) (*Era, error)) (after PolicyVersion, err error) {
	p, err := ParseProof(s.File)
	if err != nil {
		return after, err
	}
	if p.Leaf[0] != LeafEra || read == nil {
		return after, errors.New("the leaf is no era file, or nobody can read it without the genesis")
	}
	e, err := read(p.Leaf[1:])
	if err != nil {
		return after, err
	}
	if e.Number != before.Era+1 || e.Origin != before.Policy.Origin {
		return after, fmt.Errorf("era %d does not follow %s", e.Number, before.Policy.Origin)
	}
	last, _, err := VerifyCheckpoint(before.Policy, e.Checkpoint)
	if err != nil {
		return after, fmt.Errorf("the last checkpoint of the era before: %w", err)
	}
	if last.Size < before.From || last.Size > e.Start {
		return after, errors.New("the last checkpoint of the era before is not about its last committee")
	}
	if !e.Trusted {
		if err := CheckRecovery(before.Nodes, e.Signers); err != nil {
			return after, fmt.Errorf("era %d: %w", e.Number, err)
		}
	}
	file, err := VerifyProof(e.Policy, s.File)
	if err != nil {
		return after, fmt.Errorf("the first checkpoint of era %d: %w", e.Number, err)
	}
	if file.Index != e.Start {
		return after, fmt.Errorf("the file of era %d is leaf %d, not leaf %d", e.Number, file.Index, e.Start)
	}
	now := file.Checkpoint
	if err := tlog.CheckTree(s.Path, int64(now.Size), now.Root, int64(last.Size), last.Root); err != nil {
		return after, fmt.Errorf("era %d does not continue the journal of the era before: %w", e.Number, err)
	}
	return e.version(), nil
}

// version returns the first policy of the era.
func (e *Era) version() PolicyVersion {
	last, _ := ReadCheckpoint(e.Checkpoint) // without one, nothing is proven to be kept
	return PolicyVersion{From: e.Start + 1, Policy: e.Policy, Nodes: e.Nodes, Era: e.Number, Began: e.CreatedAt, kept: last.Size}
}

// addReceived adds the eras behind the end of the chain.
func (h *History) addReceived(eras []*Era) {
	for _, e := range eras {
		if last := h.Newest(); e.Number == last.Era+1 && e.Origin == last.Policy.Origin {
			h.versions = append(h.versions, e.version())
		}
	}
}

// A LostError reports a leaf that a final checkpoint included, and that the next era does
// not have: it was lost in a recovery.
type LostError struct {
	Leaf  uint64
	Era   uint64 // the era that began without it
	Began int64  // unix ms
	// Unproven means that the next era has some leaf in this place, behind the last checkpoint that the
	// survivors knew. It may be another one. Only a receipt of the new era shows which.
	Unproven bool
}

func (e *LostError) Error() string {
	if e.Unproven {
		return fmt.Sprintf("leaf %d was final, but may have been lost before era %d", e.Leaf, e.Era)
	}
	return fmt.Sprintf("leaf %d was final, but was lost before era %d", e.Leaf, e.Era)
}

// checkKept returns a LostError unless the chain proves that the next era has a verified leaf.
func (h *History) checkKept(v Verified) error {
	era, known := h.eraOf(v.Checkpoint.Origin)
	if !known {
		return nil
	}
	for _, next := range h.versions {
		if next.Era == era+1 && v.Index >= next.kept {
			return &Error{PartIndex, &LostError{Leaf: v.Index, Era: next.Era, Began: next.Began, Unproven: v.Index+1 < next.From}}
		}
		if next.Era > era {
			return nil
		}
	}
	return nil
}

func (h *History) eraOf(origin string) (era uint64, known bool) {
	i := slices.IndexFunc(h.versions, func(v PolicyVersion) bool { return v.Policy.Origin == origin })
	if i < 0 {
		return 0, false
	}
	return h.versions[i].Era, true
}

// LogSignatures returns the log's own signature under each transition of the newest era in a
// chain. The next era's file contains them, because its nodes do not have the old log key.
func LogSignatures(steps []Step) ([][64]byte, error) {
	var list [][64]byte
	for i, s := range steps {
		if s.Era != nil {
			list = nil
			continue
		}
		p, err := ParseProof(s.Decided)
		if err != nil {
			return nil, fmt.Errorf("chain: step %d: %w", i+1, err)
		}
		sig, err := logSignature(p.Note)
		if err != nil {
			return nil, fmt.Errorf("chain: step %d: %w", i+1, err)
		}
		list = append(list, sig)
	}
	return list, nil
}

// logSignature returns the signature of the log in a signed note, which is in its first line.
func logSignature(signed []byte) (sig [64]byte, err error) {
	cp, err := ReadCheckpoint(signed)
	if err != nil {
		return sig, err
	}
	_, lines, _ := strings.Cut(string(signed), "\n\n")
	line, _, _ := strings.Cut(lines, "\n")
	text, ok := strings.CutPrefix(line, sigPrefix+cp.Origin+" ")
	raw, err := decode64(text)
	if !ok || err != nil || len(raw) != keyHashSize+len(sig) {
		return sig, errors.New("the first signature of the checkpoint is not that of the log")
	}
	return [64]byte(raw[keyHashSize:]), nil
}

// LogLine returns the signature line of a log whose signature is known.
func LogLine(origin string, logKey [32]byte, sig [64]byte) string {
	return sigLine(origin, keyHash(origin, algEd25519, logKey), sig[:])
}
