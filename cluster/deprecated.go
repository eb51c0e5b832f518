package cluster

import (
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

// Deprecated: use [CheckDataDir].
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
