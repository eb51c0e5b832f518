package proof

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/internal/lenient"
)

const chainHeader = "tallyvault-policy-chain v1"

// MaxSteps bounds a chain. A cluster has fewer seats, and on average each step uses one or more.
const MaxSteps = 256

// A Step proves one change of the committee with two receipt files, or a new era. Decided has the
// pending receipt of the change, under the note that brought the change into effect;
// both committees and the new node cosigned that note. Effective has the receipt of the
// effect, under any later note of the new committee, for example that of the next
// transition.
//
// Decided alone would not be enough: a new node whose change was cancelled could add
// its own cosignature to published ones at any time. Effective needs a committee that
// saw the change take effect.
type Step struct {
	Decided, Effective []byte
	Era                *EraStep // the other fields are empty then
}

// FormatChain writes a chain as text: a header line, then for each step a line with the
// lengths of both files, and the files themselves.
func FormatChain(steps []Step) []byte {
	out := []byte(chainHeader + "\n")
	for _, s := range steps {
		if s.Era != nil {
			out = s.Era.format(out)
			continue
		}
		out = fmt.Appendf(out, "step %d %d\n", len(s.Decided), len(s.Effective))
		out = append(append(out, s.Decided...), s.Effective...)
	}
	return out
}

// ParseChain reads a chain that FormatChain wrote. It does not parse the files in it.
// Errors are of type [*Error].
func ParseChain(data []byte) ([]Step, error) {
	rest, ok := bytes.CutPrefix(data, []byte(chainHeader+"\n"))
	if !ok {
		return nil, refuse(PartPolicy, "chain: the first line is not %q", chainHeader)
	}
	var steps []Step
	for len(rest) > 0 {
		if len(steps) == MaxSteps {
			return nil, refuse(PartPolicy, "chain: more than %d steps", MaxSteps)
		}
		var s Step
		var err error
		if s, rest, err = cutStep(rest); err != nil {
			return nil, refuse(PartPolicy, "chain: step %d: %w", len(steps)+1, err)
		}
		steps = append(steps, s)
	}
	return steps, nil
}

func cutStep(data []byte) (s Step, rest []byte, err error) {
	line, rest, ok := bytes.Cut(data, []byte("\n"))
	fields := strings.Split(string(line), " ")
	if !ok || len(fields) != 3 || fields[0] != "step" && fields[0] != "era" {
		return s, nil, fmt.Errorf("%q is not a step line", clip(string(line)))
	}
	if fields[0] == "era" {
		s.Era, rest, err = cutEra(fields, rest)
		return s, rest, err
	}
	if s.Decided, rest, err = cutFile(fields[1], rest); err != nil {
		return s, nil, err
	}
	s.Effective, rest, err = cutFile(fields[2], rest)
	return s, rest, err
}

// cutFile cuts a file of the given length off the data.
func cutFile(length string, data []byte) (file, rest []byte, err error) {
	n, err := parseCount(length)
	if err != nil {
		return nil, nil, err
	}
	if n > uint64(len(data)) || n > maxProofSize {
		return nil, nil, fmt.Errorf("a file of %d bytes is cut short or too long", n)
	}
	return data[:n:n], data[n:], nil
}

// A PolicyVersion is a policy with the journal size from which it verifies checkpoints.
// Nodes are the policy's nodes as the journal states them; the first version may have none,
// since genesis names them.
type PolicyVersion struct {
	From   uint64
	Policy Policy
	Nodes  []PolicyNode
	// Era is the number of the era, and Began the time at which its file was made, in unix
	// ms. Both are 0 in the era that began with genesis.
	Era   uint64
	Began int64

	kept uint64 // in the first version of an era: the size of the last checkpoint before it
}

// A History is the sequence of policies that a chain has proven, beginning with that of
// genesis.
type History struct{ versions []PolicyVersion }

// VerifyChain verifies a chain without eras, beginning with the policy of genesis. Errors
// are of type [*Error] and name the step.
func VerifyChain(genesis Policy, steps []Step) (*History, error) {
	return Founding{Policy: genesis}.VerifyChain(steps)
}

// VerifyChain verifies a chain that begins with this founding. Errors are of type [*Error]
// and name the step.
func (f Founding) VerifyChain(steps []Step) (*History, error) {
	h := &History{versions: []PolicyVersion{{Policy: f.Policy, Nodes: f.Nodes}}}
	last := uint64(0)
	for i, s := range steps {
		var change uint64
		var next PolicyVersion
		var err error
		if s.Era != nil {
			next, err = s.Era.verify(h.Newest(), f.ReadEra)
		} else if change, next, err = s.verify(h.Newest()); err == nil && change <= last {
			err = fmt.Errorf("change %d comes after change %d", change, last)
		}
		if err != nil {
			return nil, refuse(PartPolicy, "chain: step %d: %w", i+1, err)
		}
		last = change
		h.versions = append(h.versions, next)
	}
	h.addReceived(f.Received)
	return h, nil
}

// verify verifies one step against the policy before it.
func (s Step) verify(before PolicyVersion) (change uint64, after PolicyVersion, err error) {
	decided, err := VerifyProof(before.Policy, s.Decided)
	if err != nil {
		return 0, after, fmt.Errorf("the decision, under the policy before it: %w", err)
	}
	pending, err := readPolicyReceipt(decided, PolicyPending, before.Nodes)
	if err != nil {
		return 0, after, fmt.Errorf("the decision: %w", err)
	}
	if decided.Index < before.From || pending.Decided != decided.Index || pending.Previous != before.Policy.Hash() {
		return 0, after, errors.New("the decision is not about the policy before it")
	}
	next, err := pending.next(before.Policy)
	if err != nil {
		return 0, after, fmt.Errorf("the decision: %w", err)
	}
	p, err := ParseProof(s.Decided)
	if err != nil {
		return 0, after, err
	}
	_, signers, err := VerifyCheckpoint(next, p.Note)
	if err != nil {
		return 0, after, fmt.Errorf("the transition, under the policy after it: %w", err)
	}
	for _, w := range next.Witnesses {
		if !slices.Contains(before.Policy.Witnesses, w) && !slices.Contains(signers, w.Name) {
			return 0, after, fmt.Errorf("the transition is not cosigned by the new node %s", w.Name)
		}
	}
	from, err := s.verifyEffect(pending, next, decided.Checkpoint)
	return pending.Change, PolicyVersion{From: from, Policy: next, Nodes: pending.Nodes, Era: before.Era, Began: before.Began}, err
}

// verifyEffect checks that the new committee signed the effect of exactly this change
// by exactly this checkpoint. It returns the size from which the new policy applies.
func (s Step) verifyEffect(pending *PolicyReceipt, next Policy, transition Checkpoint) (uint64, error) {
	verified, err := VerifyProof(next, s.Effective)
	if err != nil {
		return 0, fmt.Errorf("the effect, under the policy after it: %w", err)
	}
	effect, err := readPolicyReceipt(verified, PolicyEffective, pending.Nodes)
	if err != nil {
		return 0, fmt.Errorf("the effect: %w", err)
	}
	t := effect.Transition
	same := effect.Change == pending.Change && effect.Decided == pending.Decided &&
		effect.Previous == pending.Previous && effect.Policy == pending.Policy
	if !same || t == nil || t.Size != transition.Size || t.Root != transition.Root || verified.Index < transition.Size {
		return 0, errors.New("the effect does not match the decision and the transition")
	}
	return verified.Index + 1, nil
}

// The readers of policy receipts accept the members that a newer release adds. The hash in the receipt binds the
// whole policy. Release e62c18a4 wrote no salt and no recovery keys.
var (
	policyReceipts      = lenient.New(PolicyReceipt{})
	olderPolicyReceipts = lenient.New(PolicyReceipt{}, "salt", "recovery_key")
)

// readPolicyReceipt decodes a leaf that must be a policy receipt with the standing. A committee that has
// recovery keys writes all members.
func readPolicyReceipt(v Verified, standing string, committee []PolicyNode) (*PolicyReceipt, error) {
	reader := olderPolicyReceipts
	if len(committee) > 0 && committee[0].RecoveryKey != ([32]byte{}) {
		reader = policyReceipts
	}
	var r PolicyReceipt
	if _, err := reader.Decode(v.Leaf, &r); err != nil {
		return nil, fmt.Errorf("leaf %d is not a policy receipt: %w", v.Index, err)
	}
	if r.Kind != KindPolicy || r.Standing != standing {
		return nil, fmt.Errorf("leaf %d is a %s receipt with standing %q, want %q", v.Index, clip(r.Kind), clip(r.Standing), standing)
	}
	return &r, nil
}

// next returns the policy that the receipt states in full.
func (r *PolicyReceipt) next(before Policy) (Policy, error) {
	cluster, _, _ := strings.Cut(before.Origin, "/")
	p := Policy{Origin: before.Origin, LogKey: before.LogKey, K: int(r.Cosigners)}
	for _, n := range r.Nodes {
		p.Witnesses = append(p.Witnesses, Witness{Name: n.Node, KeyName: cluster + "/" + n.Node, Key: n.CosignerKey, URL: n.APIAddress})
	}
	if err := p.Validate(); err != nil {
		return Policy{}, err
	}
	if p.Hash() != r.Policy {
		return Policy{}, errors.New("the policy does not have the hash in its receipt")
	}
	return p, nil
}

// Versions returns all policies, beginning with that of genesis.
func (h *History) Versions() []PolicyVersion { return slices.Clone(h.versions) }

// Newest returns the last policy in the chain.
func (h *History) Newest() PolicyVersion { return h.versions[len(h.versions)-1] }

// At returns the policy that verifies checkpoints of that size, as the journal is now.
func (h *History) At(size uint64) Policy { return policyFor(h.versions, size) }

// In returns a function like At for the checkpoints of one era. The end of an era may be lost,
// so it can have checkpoints that are larger than the beginning of the next one.
func (h *History) In(origin string) func(size uint64) Policy {
	era, known := h.eraOf(origin)
	if !known {
		return h.At
	}
	versions := slices.DeleteFunc(slices.Clone(h.versions), func(v PolicyVersion) bool { return v.Era != era })
	return func(size uint64) Policy { return policyFor(versions, size) }
}

func policyFor(versions []PolicyVersion, size uint64) Policy {
	for _, v := range slices.Backward(versions) {
		if v.From <= size {
			return v.Policy
		}
	}
	return versions[0].Policy
}

// VerifyCheckpoint is [VerifyCheckpoint] with the policy for the note's size. The error
// reports if the chain may be too old for the note.
func (h *History) VerifyCheckpoint(signed []byte) (Checkpoint, []string, error) {
	claimed, err := ReadCheckpoint(signed)
	if err != nil {
		return Checkpoint{}, nil, &Error{PartCheckpoint, err}
	}
	cp, signers, err := VerifyCheckpoint(h.In(claimed.Origin)(claimed.Size), signed)
	if err != nil {
		return Checkpoint{}, nil, h.explain(err, claimed, signed)
	}
	return cp, signers, nil
}

// VerifyProof is [VerifyProof] with the policy for the size of the file's note. A leaf that
// was lost in a recovery gives a [*LostError], and the content of the file nevertheless.
func (h *History) VerifyProof(data []byte) (Verified, error) {
	v, err := verifyProof(h.VerifyCheckpoint, data)
	if err != nil {
		return v, err
	}
	return v, h.checkKept(v)
}

// Keeps reports whether all leaves of a checkpoint are known to have survived the recoveries since.
func (h *History) Keeps(cp Checkpoint) bool {
	return h.checkKept(Verified{Index: cp.Size - 1, Checkpoint: cp}) == nil
}

// A StaleError reports signatures of nodes that are not in the newest policy of the policy
// chain. The committee may have changed since that chain was written.
type StaleError struct {
	Unknown []string // key names
	Err     error
}

func (e *StaleError) Error() string {
	return fmt.Sprintf("%v; it also has a signature of %s, a node that is not in this policy: if the committee has changed, fetch its new policy chain (tallyvault policy get --chain)",
		e.Err, strings.Join(e.Unknown, ", "))
}

func (e *StaleError) Unwrap() error { return e.Err }

// explain adds the nodes of this cluster that signed but are not in the newest policy.
func (h *History) explain(err error, claimed Checkpoint, signed []byte) error {
	refused, ok := errors.AsType[*Error](err)
	newest := h.Newest()
	cluster, _, _ := strings.Cut(newest.Policy.Origin, "/")
	if _, known := h.eraOf(claimed.Origin); !known && strings.HasPrefix(claimed.Origin, cluster+"/") {
		return refuse(PartPolicy, "it belongs to %s, an era that is not in this policy chain: fetch the new one (tallyvault policy get --chain)", claimed.Origin)
	}
	if !ok || claimed.Size < newest.From || claimed.Origin != newest.Policy.Origin {
		return err
	}
	_, lines, _ := bytes.Cut(signed, []byte("\n\n"))
	var unknown []string
	for line := range strings.Lines(string(lines)) {
		c, err := ParseCosignature(line)
		if err == nil && strings.HasPrefix(c.Name, cluster+"/") && !slices.ContainsFunc(newest.Policy.Witnesses, c.By) && !slices.Contains(unknown, c.Name) {
			unknown = append(unknown, c.Name)
		}
	}
	if len(unknown) == 0 {
		return err
	}
	return &Error{refused.Part, &StaleError{Unknown: unknown, Err: refused.Err}}
}
