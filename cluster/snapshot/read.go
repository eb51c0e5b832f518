package snapshot

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/fsm/strict"
	"github.com/tallyvault/tallyvault/internal/format"
)

// Size limits of the parts, in bytes. A forged length cannot make a reader allocate more.
const (
	maxHead     = 4 << 10
	maxChain    = 16 << 20
	maxEvidence = 1 << 18
)

// A Part names the part of a snapshot that failed verification.
type Part string

// The parts of a snapshot, in the order in which they are checked.
const (
	PartHead     Part = "head"
	PartChain    Part = "policy chain"
	PartEvidence Part = "evidence"
	PartImage    Part = "image"
	// PartHistory means that the snapshot contradicts the history that the receiver
	// knows, even if every part is valid in itself.
	PartHistory Part = "history"
	PartTail    Part = "tail"
)

// An Error is returned for an invalid snapshot. It names the first part that failed
// verification, and the reason.
type Error struct {
	Part Part
	Err  error
}

func (e *Error) Error() string { return string(e.Part) + ": " + e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

func refuse(part Part, format string, args ...any) error {
	return &Error{Part: part, Err: fmt.Errorf(format, args...)}
}

// ErrUnproven means that no peer supplied a consistency proof that the receiver needs.
// The snapshot may be valid, and reading it again later may succeed.
var ErrUnproven = errors.New("no peer supplied a proof that the snapshot continues this node's history")

// A Receiver reads and verifies snapshots for one node.
type Receiver struct {
	Genesis *genesis.Signed
	// Verify checks the signatures of commands and marks the valid ones.
	Verify func(*fsm.Keys, []*fsm.Command)
	// KnownTrees returns the trees that this node knows and that a tree of size leaves
	// must continue. Read returns its error unchanged.
	KnownTrees func(size uint64) ([]proof.Checkpoint, error)
	// FetchProof finds a proof that the tree of size leaves continues the tree of old
	// leaves. It may take the proof from any source, and passes it to check. It returns
	// nil once check accepts one.
	FetchProof func(size, old uint64, check func(tlog.TreeProof) error) error
	// Installed means that this node wrote or installed the snapshot before. Its
	// consistency was proven then, so a proof that is missing now is no error.
	Installed bool
	// OnApplied is called after each entry of the tail, with the result and the
	// machine.
	OnApplied func(*fsm.Result, *fsm.Machine)

	// Deprecated: use KnownTrees.
	Known func(size uint64) ([]proof.Checkpoint, error)
	// Deprecated: use FetchProof.
	Prove func(size, old uint64, holds func(tlog.TreeProof) error) error
	// Deprecated: use OnApplied.
	Replayed func(*fsm.Result, *fsm.Machine)
}

// A VerifiedState is the state at the end of a snapshot that passed verification.
type VerifiedState struct {
	Machine *fsm.Machine
	Base    Base
	Size    uint64 // number of leaves at the end of the snapshot
}

// Read verifies a snapshot and applies its tail. It returns an [*Error] for an invalid
// snapshot, and [ErrUnproven] if a consistency proof is missing. Any other error is a
// failure of the receiver itself.
func (c *Receiver) Read(r io.Reader) (*VerifiedState, error) {
	c = withDeprecated(*c)
	in := bufio.NewReaderSize(r, 1<<16)
	h, err := readHead(in, c.Genesis)
	if err != nil {
		return nil, &Error{PartHead, err}
	}
	history, err := c.readChain(in)
	if err != nil {
		return nil, &Error{PartChain, err}
	}
	evidence, err := fsm.ReadBlock(in, maxEvidence)
	if err != nil {
		return nil, &Error{PartEvidence, err}
	}
	known, err := c.KnownTrees(h.Size)
	if err != nil {
		return nil, err
	}
	t := &tail{receiver: c}
	note, err := t.begin(in, h, history, evidence)
	if err != nil {
		return nil, err
	}
	if note.Size != 0 {
		known = append(known, note)
	}
	if t.ahead, err = c.continues(t.base.View, known, h.Size); err != nil {
		return nil, err
	}
	if err := t.replay(in); err != nil {
		return nil, &Error{PartTail, err}
	}
	if err := checkEnd(t.machine.View(), h, note, history); err != nil {
		return nil, &Error{PartTail, err}
	}
	return &VerifiedState{Machine: t.machine, Base: t.base, Size: h.Size}, nil
}

// checkEnd compares the state at the end of the snapshot with the head and the policy
// chain.
func checkEnd(v *fsm.View, h head, note proof.Checkpoint, history *proof.History) error {
	switch {
	case v.Number() != h.Entry || v.TreeSize() != h.Size || v.Root() != h.Root:
		return fmt.Errorf("applying it leads to entry %d, %d leaves and root %s, the head says entry %d, %d leaves and root %s",
			v.Number(), v.TreeSize(), v.Root(), h.Entry, h.Size, h.Root)
	case v.Era() != h.Era:
		return fmt.Errorf("applying it leads to era %s, the head says %s", v.Era(), h.Era)
	case note.Size != 0 && v.PolicyAt(note.Size).Hash() != history.In(note.Origin)(note.Size).Hash():
		return fmt.Errorf("for the checkpoint of %d leaves, the policy chain and the state name different committees", note.Size)
	}
	return nil
}

// CheckVersion returns an error if a newer release wrote a snapshot, or the image of the state
// in it. It verifies nothing. The name is that of the file.
func CheckVersion(name string, r io.Reader) error {
	in := bufio.NewReader(r)
	start, _ := in.Peek(format.MaxHeader)
	if err := format.CheckHeader(name, start, "tallyvault-snapshot v", snapshotVersion); err != nil {
		return err
	}
	err := fsm.ReadMagic(in, magic)
	for _, most := range []uint32{maxHead, maxChain, maxEvidence} {
		if err == nil {
			_, err = fsm.ReadBlock(in, most)
		}
	}
	if err != nil {
		return nil //nolint:nilerr // Read reports the damage
	}
	start, _ = in.Peek(format.MaxHeader)
	return format.CheckHeader(name, start, imagePrefix, imageVersion)
}

const imagePrefix = "tallyvault-image v"

// CheckImageVersion is [CheckVersion] for a file with an image alone.
func CheckImageVersion(path string) error { return format.Prefixed(imagePrefix, imageVersion)(path) }

func readHead(in *bufio.Reader, g *genesis.Signed) (head, error) {
	var h head
	if err := fsm.ReadMagic(in, magic); err != nil {
		return h, err
	}
	block, err := fsm.ReadBlock(in, maxHead)
	if err != nil {
		return h, err
	}
	if err := strict.Decode(block, &h); err != nil {
		return h, err
	}
	if h.Cluster != g.Cluster {
		return h, fmt.Errorf("the snapshot belongs to cluster %x, this node to cluster %x", h.Cluster, g.Cluster)
	}
	return h, nil
}

func (c *Receiver) readChain(in *bufio.Reader) (*proof.History, error) {
	block, err := fsm.ReadBlock(in, maxChain)
	if err != nil {
		return nil, err
	}
	steps, err := proof.ParseChain(block)
	if err != nil {
		return nil, err
	}
	return c.Genesis.VerifyChain(steps)
}

// begin loads the base and returns the checkpoint that contains its evidence, or an
// empty one if there is no evidence.
func (t *tail) begin(in *bufio.Reader, h head, history *proof.History, evidence []byte) (note proof.Checkpoint, err error) {
	if !h.Image {
		if t.machine, err = fsm.New(t.receiver.Genesis); err != nil {
			return note, err
		}
		t.base = Base{View: t.machine.View()}
		if len(evidence) > 0 {
			if note, _, err = history.VerifyCheckpoint(evidence); err != nil {
				return note, &Error{PartEvidence, err}
			}
		}
		return note, nil
	}
	stated, verified, err := readEvidence(history, evidence)
	if err != nil {
		return note, &Error{PartEvidence, err}
	}
	t.base.Leaf = verified.Index
	if t.machine, t.base.Digest, err = fsm.ReadSnapshot(t.receiver.Genesis, in); err != nil {
		return note, &Error{PartImage, err}
	}
	t.base.View = t.machine.View()
	switch next := t.base.View.NextCut(); {
	case t.base.Digest != stated.Value:
		return note, refuse(PartImage, "its digest is %x, the committee has cosigned %x", t.base.Digest, stated.Value)
	case next != stated.Cut:
		return note, refuse(PartImage, "it is the state before cut %d, the committee has cosigned the state before cut %d", next, stated.Cut)
	}
	return verified.Checkpoint, nil
}

// readEvidence verifies a receipt file and returns the state digest that its receipt
// records.
func readEvidence(history *proof.History, file []byte) (*fsm.CutDigest, proof.Verified, error) {
	verified, err := history.VerifyProof(file)
	if err != nil {
		return nil, verified, err
	}
	_, body, err := fsm.ParseReceipt(verified.Leaf)
	if err != nil {
		return nil, verified, err
	}
	cut, ok := body.(*fsm.CutReceipt)
	if !ok || cut.Digest == nil {
		return nil, verified, fmt.Errorf("leaf %d records no state digest", verified.Index)
	}
	return cut.Digest, verified, nil
}

// continues checks that the base continues the known trees that are not larger. It
// returns the larger ones, which the tail must pass through, as roots by size.
func (c *Receiver) continues(base *fsm.View, known []proof.Checkpoint, end uint64) (ahead map[uint64]tlog.Hash, err error) {
	size, root := base.TreeSize(), base.Root()
	ahead = map[uint64]tlog.Hash{}
	for _, k := range known {
		switch {
		case k.Size == 0:
		case k.Size > end:
			return nil, refuse(PartHistory, "it ends at %d leaves, this node knows a tree of %d", end, k.Size)
		case k.Size == size && k.Root != root:
			return nil, refuse(PartHistory, "its tree of %d leaves has root %s, this node knows root %s", size, root, k.Root)
		case k.Size > size:
			if other, twice := ahead[k.Size]; twice && other != k.Root {
				return nil, refuse(PartHistory, "this node knows two trees of %d leaves, with roots %s and %s", k.Size, other, k.Root)
			}
			ahead[k.Size] = k.Root
		case k.Size < size:
			if err := c.prove(size, root, k); err != nil {
				return nil, err
			}
		}
	}
	return ahead, nil
}

// prove obtains and checks a proof that the base's tree continues a known one.
func (c *Receiver) prove(size uint64, root tlog.Hash, known proof.Checkpoint) error {
	err := c.FetchProof(size, known.Size, func(path tlog.TreeProof) error {
		err := tlog.CheckTree(path, int64(size), root, int64(known.Size), known.Root)
		if err != nil {
			return refuse(PartHistory, "its tree of %d leaves does not continue the tree of %d that this node knows: %w", size, known.Size, err)
		}
		return nil
	})
	if err == nil || c.Installed {
		return nil
	}
	if other, ok := errors.AsType[*Error](err); ok {
		return other
	}
	return fmt.Errorf("%w: from %d to %d leaves: %w", ErrUnproven, known.Size, size, err)
}
