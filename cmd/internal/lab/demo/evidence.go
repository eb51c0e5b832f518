package demo

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

// Names of the evidence in the demo's directory.
const (
	policyFile  = "policy"
	receiptsDir = "receipts"
)

// writeProofs writes a proof file for every receipt under the newest checkpoint of a
// node, and the policy that verifies them. It counts the receipts in the summary.
func (c *committee) writeProofs(ctx context.Context, from *member, s *Summary) error {
	if err := os.MkdirAll(filepath.Join(c.dir, receiptsDir), 0o755); err != nil {
		return err
	}
	policy := c.Genesis.Policy()
	note := from.cluster.Checkpoint()
	checkpoint, cosigners, err := proof.VerifyCheckpoint(policy, note)
	if err != nil {
		return fmt.Errorf("the final checkpoint of %s: %w", from.name, err)
	}
	s.Checkpoint = Checkpoint{Size: checkpoint.Size, CosignedBy: cosigners}
	write := func(name string, data []byte) error { return os.WriteFile(filepath.Join(c.dir, name), data, 0o644) }
	if err := cmp.Or(write(policyFile, policy.Format()), write("checkpoint", note)); err != nil {
		return err
	}
	journal := from.cluster.Journal()
	shown := map[string]bool{}
	return journal.Leaves(0, checkpoint.Size, func(i uint64, leaf []byte) error {
		if leaf[0] != fsm.LeafReceipt {
			return ctx.Err()
		}
		kind, body, err := fsm.ParseReceipt(leaf)
		if err != nil {
			return fmt.Errorf("leaf %d: %w", i, err)
		}
		path, err := journal.ProveRecord(checkpoint.Size, i)
		if err != nil {
			return fmt.Errorf("leaf %d: %w", i, err)
		}
		s.count(body)
		file := proof.FormatProof(leaf, i, path, note)
		if !shown[kind] { // one of each kind in the main directory, for people
			shown[kind] = true
			if err := write(fmt.Sprintf("%s-%d.tlog-proof", kind, i), file); err != nil {
				return err
			}
		}
		return write(filepath.Join(receiptsDir, fmt.Sprintf("%08d.tlog-proof", i)), file)
	})
}
