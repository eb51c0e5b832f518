package cluster

import (
	"context"
	"errors"

	"github.com/cloudflare/circl/sign/ed25519"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// Deprecated: use [AlarmLocalLedger].
const AlarmConservation = AlarmLocalLedger

// Deprecated: use [EmptiedDirError].
type ForgottenError = EmptiedDirError

// Deprecated: use [ScannedLeaf].
type Scanned = ScannedLeaf

// CheckDataDir is a dry run for a caller that has only the cosigner key; see [Node.DryRun]. It returns the problem that
// would keep the node from starting. started reports whether a node has ever used the directory.
//
// Deprecated: use [Node.DryRun].
func CheckDataDir(dir string, g *genesis.Signed, node string, cosignerKey ed25519.PrivateKey) (started bool, found []error) {
	c := Config{Dir: dir, Genesis: g, CosignerKey: cosignerKey, DryRun: true}
	self, named := g.NodeNamed(node)
	if !named {
		self, c.Join = genesis.Node{Name: node}, &Join{}
	}
	c, err := c.withDefaults()
	if err != nil {
		return true, []error{err}
	}
	n := newNode(c, self)
	if err = n.openDirectory(nil); err == nil {
		_, err = n.DryRun(context.Background())
	}
	if err := errors.Join(err, n.Close()); err != nil {
		return true, []error{err}
	}
	return !n.fresh, nil
}

// Deprecated: use [Node.DryRun].
func Examine(dir string, g *genesis.Signed, node string, cosignerKey ed25519.PrivateKey) (started bool, found []error) {
	return CheckDataDir(dir, g, node, cosignerKey)
}

// Deprecated: use [Node.CheckpointTime].
func (n *Node) CheckpointAt() int64 { return n.CheckpointTime() }

// Deprecated: use [Node.ScanLimit].
func (n *Node) Scannable() uint64 { return n.ScanLimit() }

// Deprecated: use [Scan.Position].
func (s *Scan) Next() uint64 { return s.Position() }

// Deprecated: use [Scan.Read].
func (s *Scan) To(end uint64, fn func(ScannedLeaf) (more bool, err error)) error {
	return s.Read(end, fn)
}

// admission returns the cluster and the new node, from Command if only that field names a node.
func (j *Join) admission() ([16]byte, fsm.Newcomer) {
	if j.Node.Payload == nil {
		return j.Command.Cluster, j.Command.Newcomers()[0]
	}
	return j.Cluster, j.Newcomer
}
