package demo

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/tallyvault/tallyvault/cluster/audit"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
)

// awaitClosed waits until every reading is settled or rejected.
func (c *committee) awaitClosed(ctx context.Context) error {
	return poll(ctx, func() (bool, error) {
		state := c.members[0].cluster.View().Oracle()
		live, _ := state.CountOpen()
		state.Meters("", func(m oracle.Meter) bool { live += m.Span.Readings; return true })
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
func (c *committee) verifyReceipts(ctx context.Context, config Config, s *Summary) (err error) {
	s.Markets = map[string]*Market{}
	for _, m := range c.Genesis.Markets {
		s.Markets[m.Market] = &Market{counted: map[uint64]bool{}}
	}
	s.Series.Market = *s.Markets[solar]
	delete(s.Markets, solar)
	if err := c.writeProofs(ctx, c.members[0], s); err != nil {
		return err
	}
	view := c.members[0].cluster.View()
	var gross fsm.Amount
	for _, row := range c.Genesis.Markets {
		s.market(row.Market).complete(row, view.Oracle().LastNumber(row.Market))
	}
	for _, m := range s.Markets {
		s.Settlements, gross = s.Settlements+m.Settled, gross.Add(m.gross)
	}
	s.Readings.Settled, s.Settled = s.Settlements, gross.String()
	s.Disbursements, s.Conservation = c.disbursements(), view.Conserved() == nil
	config.Progress.Printf("%d receipts are under checkpoint %d, cosigned by %v; a child process verifies them", s.Receipts, s.Checkpoint.Size, s.Checkpoint.CosignedBy)
	s.ReceiptsVerifiedOffline, err = config.Verify(filepath.Join(c.dir, policyFile), filepath.Join(c.dir, receiptsDir))
	return err
}

// audit replays the journal from genesis while the nodes are stopped.
func (c *committee) audit(ctx context.Context, s *Summary) error {
	report, err := audit.Run(ctx, audit.Config{Genesis: c.Genesis, Dir: filepath.Join(c.dir, nodeNames[0], "journal")})
	if err != nil {
		return err
	}
	s.AuditClean = report.Clean()
	return nil
}
