package receipt

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
)

// Kinds of proven leaves that are no receipts.
const (
	KindCommand     = "command"      // a signed command
	KindHeader      = "entry header" // number and time of a log entry
	KindUndecodable = "undecodable"  // the trace of a log entry that could not be decoded
	KindEra         = "era"          // the file of a new era

	KindUnknownCommand = "unknown command" // a command that a newer release has added
)

// Proven is a journal leaf that a committee cosigned.
type Proven struct {
	// Kind is the receipt's kind, such as "settlement", or one of the kinds above.
	Kind string
	// Body is a pointer to the receipt's type, e.g. *fsm.SettlementReceipt, or the
	// *fsm.Command or *genesis.SignedEra. It is nil for other leaves, and for a receipt of an unknown kind.
	Body any
	// Text holds the bytes of the leaf.
	Text      []byte
	Leaf      uint64   // its number in the journal
	Size      uint64   // of the journal at the checkpoint
	Cosigners []string // the nodes and outside witnesses that cosigned the checkpoint
	// Release is "e62c18a4" if the receipt or the genesis is of that release; see [Content].
	// The Body method of such a command returns nil if its payload has another form today.
	Release string
	// Unknown lists the parts of the leaf that this program does not understand. They are proven too.
	Unknown []Unknown
}

// Verify checks a receipt file, as nodes serve it at /v1/receipts/{leaf}.tlog-proof. Errors
// are of type [*proof.Error] and name the part of the file that is wrong. A leaf that is
// proven but is malformed is an error too. A leaf that was lost in a recovery is returned
// together with an error that contains a [*proof.LostError].
func (v *Verifier) Verify(file []byte) (Proven, error) {
	verified, lost := v.verifyProof(file)
	if _, was := errors.AsType[*proof.LostError](lost); lost != nil && !was {
		return Proven{}, lost
	}
	if v.witnesses != nil {
		witnessed, err := v.witnesses.VerifyProof(file)
		if err != nil {
			return Proven{}, err
		}
		verified.Cosigners = append(verified.Cosigners, witnessed.Cosigners...)
	}
	c, err := v.decode(verified.Leaf)
	if err != nil {
		return Proven{}, &proof.Error{Part: proof.PartLeaf, Err: err}
	}
	return Proven{
		Kind: c.Kind, Body: c.Body, Text: verified.Leaf, Leaf: verified.Index, Size: verified.Checkpoint.Size, Cosigners: verified.Cosigners,
		Release: cmp.Or(c.Release, v.Release), Unknown: c.Unknown,
	}, lost
}

// VerifyCheckpoint checks a signed note as [Verifier.Verify] checks that of a receipt.
func (v *Verifier) VerifyCheckpoint(note []byte) (cp proof.Checkpoint, err error) {
	if v.policy == nil {
		cp, _, err = v.History.VerifyCheckpoint(note)
	} else {
		cp, _, err = v.policy.VerifyCheckpoint(note)
	}
	if err == nil && v.witnesses != nil {
		_, _, err = v.witnesses.VerifyCheckpoint(note)
	}
	return cp, err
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

// decode decodes a proven leaf.
func (v *Verifier) decode(leaf []byte) (Content, error) {
	if len(leaf) == 0 {
		return Content{}, errors.New("the leaf is empty")
	}
	switch leaf[0] {
	case fsm.LeafHeader:
		return Content{Kind: KindHeader}, nil
	case fsm.LeafUndecodable:
		return Content{Kind: KindUndecodable}, nil
	case fsm.LeafEra:
		e, err := genesis.ParseEraText(leaf[1:])
		if err != nil {
			return Content{}, fmt.Errorf("the leaf should be an era file: %w", err)
		}
		return Content{Kind: KindEra, Body: e}, nil
	case fsm.LeafCommand:
		return decodeCommand(leaf[1:])
	}
	c, err := Parse(leaf)
	if err == nil && c.Release != "" && v.Genesis != nil {
		err = fmt.Errorf("it has the form of release %s, but the genesis is of a later one", e62c18a4.Number)
	}
	if err != nil {
		return Content{}, fmt.Errorf("the leaf should be a receipt: %w", err)
	}
	return c, nil
}

func decodeCommand(frame []byte) (Content, error) {
	if t := fsm.FrameType(frame); t != 0 && !slices.Contains(fsm.CommandNames(), t.String()) {
		return Content{Kind: KindUnknownCommand, Unknown: []Unknown{{"type", strconv.Itoa(int(t))}}}, nil
	}
	c, err := fsm.ParseFrame(frame)
	if err != nil {
		return Content{}, fmt.Errorf("the leaf should be a command: %w", err)
	}
	return Content{Kind: KindCommand, Body: c}, nil
}
