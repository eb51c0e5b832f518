package demo

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/tallyvault/tallyvault/cluster/audit"
)

// awaitClosed waits until every reading is settled, rejected, or expired without a
// quorum.
func (c *committee) awaitClosed(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, settleWithin)
	defer cancel()
	return poll(ctx, func() (bool, error) {
		live, _ := c.members[0].cluster.View().Oracle().CountOpen()
		return live == 0, fmt.Errorf("%d readings are still open", live)
	})
}

// awaitFinal waits until all money is released, everything is final on every node, and
// all nodes have one digest for one entry.
func (c *committee) awaitFinal(ctx context.Context, s *Summary) error {
	first := c.members[0].cluster
	err := poll(ctx, func() (bool, error) {
		_, held := first.View().Oracle().CountOpen()
		return held == 0, fmt.Errorf("%d settlements are still held", held)
	})
	if err != nil {
		return err
	}
	// Ticks and cuts do not need a cut of their own. Everything that must become final is
	// below the newest cut of a state that needs no further one.
	var size uint64
	err = poll(ctx, func() (bool, error) {
		view := first.View()
		size = view.Cut().Size
		return !view.NeedsCut(), errors.New("the newest receipts are not under a cut yet")
	})
	if err != nil {
		return err
	}
	for _, m := range c.members {
		if err := m.cluster.WaitFinal(ctx, size); err != nil {
			return fmt.Errorf("%s: waiting for a checkpoint of %d leaves: %w", m.name, size, err)
		}
	}
	return poll(ctx, func() (bool, error) {
		digests := map[[32]byte]bool{}
		entries := map[uint64]bool{}
		for _, m := range c.members {
			entry, digest, err := m.cluster.Digest(ctx)
			if err != nil {
				return false, err
			}
			entries[entry], digests[digest] = true, true
			s.StateDigest = fmt.Sprintf("%x", digest)
		}
		s.StateDigestsEqual = len(digests) == 1
		return len(entries) == 1, errors.New("the nodes are at different entries")
	})
}

// verifyReceipts writes the evidence and has a child process verify it.
func (c *committee) verifyReceipts(ctx context.Context, config Config, s *Summary) error {
	e, err := c.writeProofs(ctx, c.members[0])
	if err != nil {
		return err
	}
	s.Settlements, s.Settled, s.Releases, s.Receipts = e.settlements, e.amount.String(), e.releases, e.receipts
	s.Readings.Settled, s.Readings.Baselines = e.settlements, e.baselines
	s.Readings.Rejected, s.Readings.Unsettled = e.rejected, e.unsettled
	s.Markets = e.markets
	for _, m := range c.genesis.Markets {
		s.Markets[m.Market].complete(m, c.members[0].cluster.View().Oracle().LastNumber(m.Market))
	}
	s.Checkpoint = Checkpoint{Size: e.size, CosignedBy: e.cosigners}
	s.Disputes, s.Disbursements = e.disputes, c.disbursements()
	s.Conservation = c.members[0].cluster.View().Conserved() == nil
	config.Progress.Printf("%d receipts are under checkpoint %d, cosigned by %v; a child process verifies them", e.receipts, e.size, e.cosigners)
	s.ReceiptsVerifiedOffline, err = config.Verify(e.policy, e.dir)
	return err
}

// audit replays the journal from genesis while the nodes are stopped.
func (c *committee) audit(ctx context.Context, s *Summary) error {
	report, err := audit.Run(ctx, audit.Config{Genesis: c.genesis, Dir: filepath.Join(c.dir, nodeNames[0], "journal")})
	if err != nil {
		return err
	}
	s.AuditClean = report.Clean()
	return nil
}
