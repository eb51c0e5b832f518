package cosign

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"

	"github.com/cloudflare/circl/sign/ed25519"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/tallyvault/tallyvault/fsm/proof"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/durable"
	"github.com/tallyvault/tallyvault/internal/limited"
)

// Reasons for which [Signer.Sign] refuses a checkpoint.
var (
	// ErrOlder means that the node has signed a larger tree already.
	ErrOlder = errors.New("this node has already signed a later checkpoint")
	// ErrContradiction means that the tree does not continue the one signed last. The
	// node must stop.
	ErrContradiction = errors.New("the checkpoint contradicts the last one signed by this node")
)

// A Tree gives access to the tree of the node's own journal.
type Tree interface {
	// Root returns the root of the first size leaves.
	Root(size uint64) (tlog.Hash, error)
	// ProveTree proves that the tree of size leaves begins with the tree of old leaves.
	ProveTree(size, old uint64) (tlog.TreeProof, error)
}

// A signerFile is the content of the signer's file.
type signerFile struct {
	Origin string `json:"origin"`
	Size   uint64 `json:"size,string"`
	Root   string `json:"root"`
	// Applied is the index of the last entry of Raft's log that was applied before the signature.
	Applied uint64 `json:"applied,string"`
	// Sum covers the other fields. Without it, a flipped bit could make the node forget
	// a signature, or refuse to sign for ever.
	Sum string `json:"sum"`
}

func (l signerFile) sum() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "tallyvault signed 2\n%s\n%d\n%s\n%d\n", l.Origin, l.Size, l.Root, l.Applied))
	return hex.EncodeToString(sum[:])
}

// replaceNode is the only remedy for a node that lost the record of its last signature.
const replaceNode = "this node has lost the record of its last signature and must not sign again: " +
	"keep its directory, and replace the node by a new one (the committee's threshold command replace_node, see runbooks/replace-node.md)"

// A Signer signs the checkpoints of one origin with the node's cosigner key. Its
// methods are safe for concurrent use.
type Signer struct {
	name string // name of the key in signature lines
	key  ed25519.PrivateKey

	mu      sync.Mutex // held during the write of the file, so that signatures leave in order
	file    *durable.Rewriter
	signed  proof.Checkpoint
	applied atomic.Uint64 // see Applied
}

// CreateSignerFile writes the file of a node that has signed nothing. It does not
// change an existing file.
func CreateSignerFile(path, origin string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return save(durable.NewRewriter(path), proof.Checkpoint{Origin: origin}, 0)
}

func save(file *durable.Rewriter, cp proof.Checkpoint, applied uint64) error {
	l := signerFile{Origin: cp.Origin, Size: cp.Size, Root: hex.EncodeToString(cp.Root[:]), Applied: applied}
	l.Sum = l.sum()
	data, err := json.Marshal(l)
	if err != nil {
		return fmt.Errorf("save the last signed checkpoint: %w", err)
	}
	return file.Write(append(data, '\n'))
}

// OpenSigner reads the file of a signer. It returns an error if the file is missing,
// damaged, or of another origin.
func OpenSigner(path, origin, name string, key ed25519.PrivateKey) (*Signer, error) {
	data, err := limited.ReadSmall(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s is missing: %s", path, replaceNode)
	}
	if err != nil {
		return nil, fmt.Errorf("read the last signed checkpoint: %w", err)
	}
	var l signerFile
	if err := json.Unmarshal(data, &l); err != nil {
		return nil, fmt.Errorf("%s is corrupt: %w; %s", path, err, replaceNode)
	}
	if l.Sum != l.sum() {
		return nil, fmt.Errorf("%s is corrupt: its checksum is wrong; %s", path, replaceNode)
	}
	root, err := hex.DecodeString(l.Root)
	if err != nil || len(root) != tlog.HashSize {
		return nil, fmt.Errorf("%s is corrupt: %q is not a root; %s", path, l.Root, replaceNode)
	}
	if l.Origin != origin {
		return nil, fmt.Errorf("%s belongs to the journal %q, this node's journal is %q", path, l.Origin, origin)
	}
	s := &Signer{file: durable.NewRewriter(path), name: name, key: key, signed: proof.Checkpoint{Origin: origin, Size: l.Size, Root: tlog.Hash(root)}}
	s.applied.Store(l.Applied)
	return s, nil
}

// Last returns the checkpoint signed last. Its size is 0 if there is none.
func (s *Signer) Last() proof.Checkpoint {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.signed
}

// Applied returns the index of the last entry of Raft's log that was applied before the newest signature, also
// after a restart. Raft itself does not know it then.
func (s *Signer) Applied() uint64 {
	return s.applied.Load()
}

// Sign signs a checkpoint with a time in Unix seconds. The checkpoint is on disk before
// the signature exists, and with it the index of the last applied entry of Raft's log.
func (s *Signer) Sign(cp proof.Checkpoint, unixSeconds, applied uint64, tree Tree) (proof.Cosignature, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.allow(cp, tree); err != nil {
		return proof.Cosignature{}, err
	}
	if cp != s.signed {
		if err := save(s.file, cp, applied); err != nil {
			return proof.Cosignature{}, err
		}
		s.signed = cp
		s.applied.Store(applied)
	}
	return proof.Cosign(s.name, s.key, unixSeconds, cp), nil
}

// Seal signs the seal of a claim. Its bytes can never be those of a cosignature, so it needs no record.
func (s *Signer) Seal(seal claim.Seal) (claim.Signed, error) { return seal.Sign(s.key) }

// Check returns the error that Sign would return for a checkpoint's content. It signs and writes nothing.
func (s *Signer) Check(cp proof.Checkpoint, tree Tree) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.allow(cp, tree)
}

// allow applies the signing rules of the package documentation.
func (s *Signer) allow(cp proof.Checkpoint, tree Tree) error {
	switch {
	case cp.Origin != s.signed.Origin:
		return fmt.Errorf("sign a checkpoint: it belongs to the journal %q, this node signs for %q", cp.Origin, s.signed.Origin)
	case cp.Size < s.signed.Size:
		return ErrOlder
	case cp.Size == s.signed.Size && cp.Size > 0 && cp.Root != s.signed.Root:
		return fmt.Errorf("%w: size %d was signed with another root", ErrContradiction, cp.Size)
	case cp.Size == 0:
		return errors.New("sign a checkpoint: the journal is empty")
	}
	root, err := tree.Root(cp.Size)
	if err != nil {
		return fmt.Errorf("sign a checkpoint: read the root of size %d: %w", cp.Size, err)
	}
	if root != cp.Root {
		return fmt.Errorf("%w: at size %d the journal has another root than the state machine", ErrContradiction, cp.Size)
	}
	if s.signed.Size == 0 || s.signed.Size == cp.Size {
		return nil
	}
	path, err := tree.ProveTree(cp.Size, s.signed.Size)
	if err != nil {
		return fmt.Errorf("sign a checkpoint: prove that size %d continues size %d: %w", cp.Size, s.signed.Size, err)
	}
	err = tlog.CheckTree(path, int64(cp.Size), cp.Root, int64(s.signed.Size), s.signed.Root)
	if err != nil {
		return fmt.Errorf("%w: size %d does not continue size %d", ErrContradiction, cp.Size, s.signed.Size)
	}
	return nil
}
