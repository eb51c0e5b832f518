package fsm

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/strict"
)

// snapshotMagic is the first line of a snapshot. It changes whenever the form of the rows
// does. The header follows (length and strict JSON), then the rows of the state image, each
// behind its 32-bit length, and finally a zero length.
const snapshotMagic = "tallyvault-image v4\n"

// Limits of a snapshot's parts, so that a damaged length does not allocate much memory.
const (
	maxSnapshotHeader = 4 << 10
	maxSnapshotRow    = 1 << 20
)

// snapshotHeader identifies the state, so that a reader can reject a snapshot before it
// loads the rows.
type snapshotHeader struct {
	Rules   uint32   `json:"rules"`
	Release string   `json:"release"` // the first release that knows the rules
	Cluster [16]byte `json:"cluster"`
	Era     string   `json:"era"`
	Entry   uint64   `json:"entry"`
	Cut     uint64   `json:"cut"`
	Size    uint64   `json:"size"`
	Digest  [32]byte `json:"digest"`
	// Owed is the digest of the state at an earlier cut, which a later receipt will
	// carry. It is not in the image, because it follows from an earlier state.
	Owed *[32]byte `json:"owed"`
}

// WriteSnapshot writes the view in the form that ReadSnapshot reads. The caller passes
// the digest of the view's state.
func (v *View) WriteSnapshot(w io.Writer, digest [32]byte) error {
	s := v.state
	h := snapshotHeader{
		Rules: s.rules.number, Release: s.rules.release, Cluster: s.genesis.Cluster, Era: s.era(), Entry: s.number,
		Cut: s.cutCount, Size: s.edge.Size(), Digest: digest,
	}
	if s.digestAt.cut != 0 {
		h.Owed = new(owedDigest(v.frozen, v.digest))
	}
	out := bufio.NewWriterSize(w, 1<<16)
	_, err := out.WriteString(snapshotMagic)
	write := func(block []byte) {
		if err == nil {
			err = WriteBlock(out, block)
		}
	}
	write(strict.Encode(h))
	s.image(write)
	write(nil)
	if err != nil {
		return err
	}
	return out.Flush()
}

// ReadSnapshot loads a machine and returns it with the digest of its state, which it
// computed. A snapshot that gives an error must not be used; the error states the
// reason.
func ReadSnapshot(g *genesis.Signed, r io.Reader) (*Machine, [32]byte, error) {
	in := bufio.NewReaderSize(r, 1<<16)
	h, err := readSnapshotHeader(in, g)
	if err != nil {
		return nil, [32]byte{}, err
	}
	m := &Machine{state: newState(g), digest: h.Owed}
	if err := m.state.load(in, h); err != nil {
		return nil, [32]byte{}, fmt.Errorf("snapshot of entry %d: %w", h.Entry, err)
	}
	return m, h.Digest, nil
}

// load reads the rows of a snapshot into an empty state, and checks them against the header and each other.
func (s *state) load(in *bufio.Reader, h snapshotHeader) error {
	switch digest, err := s.readRows(in); {
	case err != nil:
		return err
	case digest != h.Digest:
		return fmt.Errorf("rows have digest %x, header says %x", digest, h.Digest)
	case s.digest() != h.Digest:
		return errors.New("rows are out of order or duplicate")
	case h.Era != s.era() || h.Rules != s.rules.number || h.Release != s.rules.release || s.number != h.Entry || s.edge.Size() != h.Size || s.cutCount != h.Cut || (s.digestAt.cut != 0) != (h.Owed != nil):
		return errors.New("header and rows disagree")
	}
	return s.consistent()
}

// OtherVersionError reports a file in a format that this program does not read. Such a file
// is not damaged.
type OtherVersionError struct{ Found, Want string }

func (e *OtherVersionError) Error() string {
	return fmt.Sprintf("it was written by another version of this program: the file has %q, this version reads %q", e.Found, e.Want)
}

// maxMagic bounds how much of a file ReadMagic looks at to name its format.
const maxMagic = 64

// ReadMagic reads the first line of a file and checks that it is want.
func ReadMagic(in *bufio.Reader, want string) error {
	start, _ := in.Peek(maxMagic) // fewer at the end of the file
	if bytes.HasPrefix(start, []byte(want)) {
		_, err := in.Discard(len(want))
		return err
	}
	line, _, whole := strings.Cut(string(start), "\n")
	if whole && strings.HasPrefix(line, "tallyvault-") {
		return &OtherVersionError{line, strings.TrimSuffix(want, "\n")}
	}
	return fmt.Errorf("it does not begin with %q", strings.TrimSuffix(want, "\n"))
}

func readSnapshotHeader(in *bufio.Reader, g *genesis.Signed) (snapshotHeader, error) {
	var h snapshotHeader
	if err := ReadMagic(in, snapshotMagic); err != nil {
		return h, err
	}
	block, err := ReadBlock(in, maxSnapshotHeader)
	if err == nil {
		err = strict.Decode(block, &h)
	}
	if err != nil {
		return h, fmt.Errorf("snapshot header: %w", err)
	}
	if err := KnowsRules(h.Rules, h.Release); err != nil {
		return h, err
	}
	if h.Cluster != g.Cluster {
		return h, fmt.Errorf("snapshot is from cluster %x, but genesis is of cluster %x", h.Cluster, g.Cluster)
	}
	return h, nil
}

// readRows loads rows up to the zero length and returns their digest.
func (s *state) readRows(in *bufio.Reader) ([32]byte, error) {
	h := sha256.New()
	for {
		row, err := ReadBlock(in, maxSnapshotRow)
		if err != nil {
			return [32]byte{}, err
		}
		if len(row) == 0 {
			return [32]byte(h.Sum(nil)), nil
		}
		if err := s.loadRow(row); err != nil {
			return [32]byte{}, err
		}
		_ = WriteBlock(h, row) // a hash never fails
	}
}

// WriteBlock writes b behind its 32-bit length. All parts of a snapshot have this form.
func WriteBlock(w io.Writer, b []byte) error {
	var length [4]byte
	binary.BigEndian.PutUint32(length[:], uint32(len(b)))
	if _, err := w.Write(length[:]); err != nil {
		return err
	}
	_, err := w.Write(b)
	return err
}

// ReadBlock reads a block that WriteBlock wrote. It checks the length against the limit
// before it allocates memory, since the length may be damaged or forged.
func ReadBlock(r io.Reader, limit uint32) ([]byte, error) {
	var length [4]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return nil, fmt.Errorf("cut short: %w", err)
	}
	n := binary.BigEndian.Uint32(length[:])
	if n > limit {
		return nil, fmt.Errorf("block of %d bytes, more than %d", n, limit)
	}
	block := make([]byte, n)
	if _, err := io.ReadFull(r, block); err != nil {
		return nil, fmt.Errorf("cut short: %w", err)
	}
	return block, nil
}
