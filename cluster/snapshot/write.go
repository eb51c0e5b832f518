package snapshot

import (
	"bufio"
	"fmt"
	"io"
	"strings"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

// The first line of a snapshot, and that of a node's own file whose image lies beside it. Both have the same length.
const (
	magic      = "tallyvault-snapshot v2\n"
	apartMagic = "tallyvault-snapshot v3\n"
)

// The versions in the first lines of a snapshot and of its image, which package fsm writes.
const (
	snapshotVersion = 3
	imageVersion    = 4
)

// MaxTail is the largest number of leaves between the image and the end of a snapshot.
const MaxTail = 1 << 21

// A head describes the state at the end of the snapshot.
type head struct {
	Cluster [16]byte  `json:"cluster"`
	Era     string    `json:"era"`
	Image   bool      `json:"image"`
	Entry   uint64    `json:"entry"`
	Size    uint64    `json:"size"`
	Root    tlog.Hash `json:"root"`
}

// A Base is the state at which a snapshot begins: a frozen state whose digest a receipt
// records, or the state that genesis describes.
type Base struct {
	View   *fsm.View
	Digest [32]byte
	// Leaf is the number of the receipt's leaf. It is 0 for genesis, since leaf 0 of a
	// journal is always an entry's header.
	Leaf uint64
}

// GenesisBase returns the state that genesis describes. It needs no proof.
func GenesisBase(g *genesis.Signed) (Base, error) {
	machine, err := fsm.New(g)
	if err != nil {
		return Base{}, err
	}
	return Base{View: machine.View()}, nil
}

// A Snapshot holds everything that a snapshot contains before its tail.
type Snapshot struct {
	Base            Base
	State           *fsm.View
	Chain, Evidence []byte
}

// Tail returns the range of leaves that make up the tail.
func (s *Snapshot) Tail() (from, to uint64) { return s.Base.View.TreeSize(), s.State.TreeSize() }

// WriteBase writes everything before the tail. The caller appends each leaf of the tail
// as a block, then an empty block.
func (s *Snapshot) WriteBase(w io.Writer) error {
	if err := s.writeFront(w, magic); err != nil || s.Base.Leaf == 0 {
		return err
	}
	return s.Base.View.WriteSnapshot(w, s.Base.Digest)
}

// WriteWithoutImage is [Snapshot.WriteBase] for a file whose image is stored apart. No [Receiver] reads it: see [Rejoin].
func (s *Snapshot) WriteWithoutImage(w io.Writer) error { return s.writeFront(w, apartMagic) }

// Rejoin returns what WriteBase would have written. If front is from WriteWithoutImage, it calls image for that.
func Rejoin(front io.Reader, image func() (io.Reader, error)) (io.Reader, error) {
	in := bufio.NewReader(front)
	if fsm.ReadMagic(in, apartMagic) != nil {
		return in, nil //nolint:nilerr // it is whole, and nothing is read yet
	}
	rest, err := image()
	return io.MultiReader(strings.NewReader(magic), in, rest), err
}

// writeFront writes everything before the image.
func (s *Snapshot) writeFront(w io.Writer, magic string) error {
	v := s.State
	from, to := s.Tail()
	if err := checkTail(from, to); err != nil {
		return err
	}
	h := head{Cluster: v.Cluster(), Era: v.Era(), Image: s.Base.Leaf != 0, Entry: v.Number(), Size: to, Root: v.Root()}
	out := bufio.NewWriterSize(w, 1<<16)
	if _, err := out.WriteString(magic); err != nil {
		return err
	}
	for _, block := range [][]byte{strict.Encode(h), s.Chain, s.Evidence} {
		if err := fsm.WriteBlock(out, block); err != nil {
			return err
		}
	}
	return out.Flush()
}

// checkTail returns an error if a tail of that range would be longer than [MaxTail].
func checkTail(from, to uint64) error {
	if to-from > MaxTail {
		return fmt.Errorf("the state is %d leaves ahead of the newest provable state, the limit is %d: snapshots resume when the committee cosigns checkpoints again", to-from, MaxTail)
	}
	return nil
}
