package receipt

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// Kinds of proven leaves that are no receipts.
const (
	KindCommand     = "command"      // a signed command
	KindHeader      = "entry header" // number and time of a log entry
	KindUndecodable = "undecodable"  // the trace of a log entry that could not be decoded
	KindEra         = "era"          // the file of a new era
)

// Proven is a journal leaf that a committee cosigned.
type Proven struct {
	// Kind is the receipt's kind, such as "settlement", or one of the kinds above.
	Kind string
	// Body is a pointer to the receipt's type, e.g. *fsm.SettlementReceipt, or the
	// *fsm.Command or *genesis.SignedEra. It is nil for other leaves.
	Body any
	// Text holds the bytes of the leaf.
	Text      []byte
	Leaf      uint64   // its number in the journal
	Size      uint64   // of the journal at the checkpoint
	Cosigners []string // the nodes and outside witnesses that cosigned the checkpoint
}

// Verify checks a receipt file, as nodes serve it at /v1/receipts/{leaf}.tlog-proof. Errors
// are of type [*proof.Error] and name the part of the file that is wrong. A leaf that is
// proven but cannot be decoded is an error too. A leaf that was lost in a recovery is returned
// together with an error that contains a [*proof.LostError].
func (v *Verifier) Verify(file []byte) (Proven, error) {
	verified, lost := v.verifyProof(file)
	if _, was := errors.AsType[*proof.LostError](lost); lost != nil && !was {
		return Proven{}, lost
	}
	var err error
	if v.witnesses != nil {
		witnessed, err := v.witnesses.VerifyProof(file)
		if err != nil {
			return Proven{}, err
		}
		verified.Cosigners = append(verified.Cosigners, witnessed.Cosigners...)
	}
	p := Proven{Text: verified.Leaf, Leaf: verified.Index, Size: verified.Checkpoint.Size, Cosigners: verified.Cosigners}
	if p.Kind, p.Body, err = decode(verified.Leaf); err != nil {
		return Proven{}, &proof.Error{Part: proof.PartLeaf, Err: err}
	}
	return p, lost
}

func (v *Verifier) verifyProof(file []byte) (proof.Verified, error) {
	if v.policy == nil {
		return v.History.VerifyProof(file)
	}
	verified, err := v.policy.VerifyProof(file)
	if err != nil && v.History != nil {
		_, explained := v.History.VerifyProof(file) // it also reports a committee that may have changed
		err = cmp.Or(explained, err)
	}
	return verified, err
}

func decode(leaf []byte) (kind string, body any, err error) {
	if len(leaf) == 0 {
		return "", nil, errors.New("the leaf is empty")
	}
	switch leaf[0] {
	case fsm.LeafHeader:
		return KindHeader, nil, nil
	case fsm.LeafUndecodable:
		return KindUndecodable, nil, nil
	case fsm.LeafEra:
		e, err := genesis.ParseEraText(leaf[1:])
		if err != nil {
			return "", nil, fmt.Errorf("the leaf should be an era file: %w", err)
		}
		return KindEra, e, nil
	case fsm.LeafCommand:
		c, err := fsm.ParseFrame(leaf[1:])
		if err != nil {
			return "", nil, fmt.Errorf("the leaf should be a command: %w", err)
		}
		return KindCommand, c, nil
	}
	kind, body, err = fsm.ParseReceipt(leaf)
	if err != nil {
		return "", nil, fmt.Errorf("the leaf should be a receipt: %w", err)
	}
	return kind, body, nil
}
