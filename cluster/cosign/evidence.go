package cosign

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/format"
)

// Evidence shows that a node cosigned another checkpoint than the finder of the
// evidence computed for the same size.
type Evidence struct {
	Node        string            // short name of the accused node
	Key         [32]byte          // cosigner key of that node
	Signed      proof.Checkpoint  // the checkpoint that it signed
	Cosignature proof.Cosignature // its signature
	Computed    proof.Checkpoint  // the checkpoint that the finder computed for the same size

	// Final is a final checkpoint note of at least that size, and Path proves that its
	// tree begins with the tree of Computed. They make the evidence convincing to
	// everybody with the policy. They may be added later than the rest.
	Final []byte
	Path  tlog.TreeProof

	// Deprecated: use Computed. [ParseEvidence] fills both; if the caller sets this one, it counts.
	Ours   proof.Checkpoint
	filled proof.Checkpoint // Ours as parsing filled it
}

// Valid reports whether the signature is valid and the two checkpoints contradict each
// other. That is proof enough for the finder, which computed one of them.
func (e Evidence) Valid() bool {
	e = e.synced()
	return e.Signed.Origin == e.Computed.Origin && e.Signed.Size == e.Computed.Size && e.Signed.Root != e.Computed.Root &&
		e.Cosignature.Verify(e.Key, e.Signed)
}

// errOpen is returned by Verify while the evidence has no final checkpoint, so that
// only the finder vouches for the computed root.
var errOpen = errors.New("not proven yet: the file has no final checkpoint of this size or a larger one, so only the finder vouches for the other root; the node that found it adds one")

// A Contradiction is what verified evidence proves: a node signed another root than the
// committee.
type Contradiction struct {
	Node          string   // who signed another root than the committee
	Size          uint64   // number of leaves of the signed tree
	SignedRoot    string   // the root that the node signed
	CommitteeRoot string   // the committee's root for the same size
	FinalSize     uint64   // size of the committee's final checkpoint
	Cosigners     []string // the nodes that cosigned the final checkpoint
	// SignedBoth means that the node also cosigned the committee's checkpoint, and so
	// contradicted itself.
	SignedBoth bool
}

// Verify checks the evidence under the policies of its checkpoints, and trusts nothing
// else. It checks that a cosigner of the policy signed one root, and that a final
// checkpoint includes a tree of the same size with another root.
func (e Evidence) Verify(policyAt func(size uint64) proof.Policy) (Contradiction, error) {
	e = e.synced()
	policy := policyAt(e.Signed.Size)
	i := slices.IndexFunc(policy.Witnesses, func(w proof.Witness) bool { return w.KeyName == e.Cosignature.Name })
	switch {
	case e.Signed.Origin != policy.Origin || e.Computed.Origin != policy.Origin:
		return Contradiction{}, fmt.Errorf("the evidence is about the journal %q, the policy about %q", e.Signed.Origin, policy.Origin)
	case i < 0:
		return Contradiction{}, fmt.Errorf("%q is not a cosigner in the policy", e.Cosignature.Name)
	case !e.Cosignature.Verify(policy.Witnesses[i].Key, e.Signed):
		return Contradiction{}, fmt.Errorf("the cosignature of %s is not valid for this checkpoint", policy.Witnesses[i].Name)
	case e.Signed.Size != e.Computed.Size || e.Signed.Root == e.Computed.Root:
		return Contradiction{}, errors.New("the two checkpoints do not contradict each other")
	case e.Final == nil:
		return Contradiction{}, errOpen
	}
	final, err := VerifyCheckpoint(policyAt, e.Final)
	if err != nil {
		return Contradiction{}, fmt.Errorf("the final checkpoint: %w", err)
	}
	if final.Size < e.Computed.Size {
		return Contradiction{}, errOpen
	}
	if err := tlog.CheckTree(e.Path, int64(final.Size), final.Root, int64(e.Computed.Size), e.Computed.Root); err != nil {
		return Contradiction{}, fmt.Errorf("the final checkpoint of %d leaves does not continue the computed checkpoint of %d: %w", final.Size, e.Computed.Size, err)
	}
	name := policy.Witnesses[i].Name
	return Contradiction{
		Node: name, Size: e.Signed.Size, SignedRoot: e.Signed.Root.String(), CommitteeRoot: e.Computed.Root.String(),
		FinalSize: final.Size, Cosigners: final.Cosigners, SignedBoth: slices.Contains(final.Cosigners, name),
	}, nil
}

// An evidenceFile is the JSON form of evidence. Signed and final are signed notes, so
// that other programs can read them too.
type evidenceFile struct {
	format.Stamp // not written at the first version, because released readers refuse other members

	Node        string   `json:"node"`
	CosignerKey string   `json:"cosigner_key"`
	Signed      string   `json:"signed"`
	Computed    string   `json:"computed_here"`
	Final       string   `json:"final,omitempty"`
	Consistency []string `json:"consistency,omitempty"`
	HowToCheck  string   `json:"how_to_check"`
}

const howToCheck = "signed is a checkpoint with this node's cosignature (c2sp.org/tlog-cosignature); computed_here has another root at the same size; " +
	"final is a checkpoint that enough nodes cosigned, and consistency proves (RFC 6962) that its tree begins with computed_here: tallyvault evidence verify FILE"

// Format returns the content of the evidence's file.
func (e Evidence) Format() ([]byte, error) {
	e = e.synced()
	file := evidenceFile{
		Node: e.Node, CosignerKey: hex.EncodeToString(e.Key[:]), Signed: e.Signed.Text() + "\n" + e.Cosignature.Line(),
		Computed: e.Computed.Text(), Final: string(e.Final), HowToCheck: howToCheck,
	}
	for _, hash := range e.Path {
		file.Consistency = append(file.Consistency, hash.String())
	}
	data, err := json.MarshalIndent(file, "", "  ")
	return append(data, '\n'), err
}

// ParseEvidence reads the output of Format. It does not check whether the evidence is
// true.
func ParseEvidence(data []byte) (Evidence, error) {
	if err := format.CheckJSON("the evidence", data, format.First); err != nil {
		return Evidence{}, err
	}
	var file evidenceFile
	in := json.NewDecoder(bytes.NewReader(data))
	in.DisallowUnknownFields()
	if err := in.Decode(&file); err != nil {
		return Evidence{}, fmt.Errorf("evidence: %w", err)
	}
	e := Evidence{Node: file.Node}
	key, err := hex.DecodeString(file.CosignerKey)
	if err != nil || len(key) != len(e.Key) {
		return Evidence{}, errors.New("evidence: cosigner_key is not a key")
	}
	e.Key = [32]byte(key)
	text, line, found := strings.Cut(file.Signed, "\n\n")
	if !found {
		return Evidence{}, errors.New("evidence: signed is not a signed note")
	}
	if e.Signed, err = proof.ParseCheckpoint(text + "\n"); err == nil {
		e.Cosignature, err = proof.ParseCosignature(line)
	}
	if err == nil {
		e.Computed, err = proof.ParseCheckpoint(file.Computed)
	}
	if err != nil {
		return Evidence{}, fmt.Errorf("evidence: %w", err)
	}
	if file.Final != "" {
		e.Final = []byte(file.Final)
	}
	for _, text := range file.Consistency {
		hash, err := tlog.ParseHash(text)
		if err != nil {
			return Evidence{}, fmt.Errorf("evidence: consistency: %w", err)
		}
		e.Path = append(e.Path, hash)
	}
	return e.synced(), nil
}
