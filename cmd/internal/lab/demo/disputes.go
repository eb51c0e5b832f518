package demo

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
)

// nextPaperKey is the file name of the key that replaces the one of townPaper.
const nextPaperKey = townPaper + "-2"

// keyOverlap is the number of heights for which the gateways can still use the old key. They do so
// for the longest run, at one height a second.
const keyOverlap = 100_000

// disputes shows a provider that replaces its key while its gateways send, and two payers that
// dispute settlements. The provider agrees with the first one. The admins dismiss the other
// dispute, and the payer loses its bond.
func (c *committee) disputes(ctx context.Context, say func(string, ...any), s *Summary) error {
	t, err := c.newClerk(say)
	if err != nil {
		return err
	}
	defer t.api.Close()
	if err := t.rotatePaperKey(ctx); err != nil {
		return err
	}
	s.KeysRotated++
	robots, err := t.dispute(ctx, brewery, "ad", oracle.NotOwed, "half of the readers were robots", 50)
	if err == nil {
		err = t.send(ctx, nextPaperKey, &fsm.Agree{Market: "ad", Disputes: []uint64{robots}})
	}
	if err != nil {
		return err
	}
	t.report("dispute ad/%d: %s agrees, and %s gets its money back", robots, townPaper, brewery)
	excuse, err := t.dispute(ctx, university, "storage", oracle.FalseReading, "nobody remembers these files", 0)
	if err != nil {
		return err
	}
	decision := &fsm.Resolve{Market: "storage", Resolutions: []fsm.Resolution{{Dispute: excuse}}, Note: "the files are there"}
	if err := c.submitAsAdmins(ctx, t.api, decision); err != nil {
		return fmt.Errorf("dismissing a dispute: %w", err)
	}
	t.report("dispute storage/%d: dismissed, and %s loses its bond", excuse, university)
	return nil
}

// rotatePaperKey replaces the key of townPaper. Its gateways still use the old one.
func (t *clerk) rotatePaperKey(ctx context.Context) error {
	next := t.keys[nextPaperKey]
	possession := genesis.Possession{Cluster: t.genesis.Cluster, Principal: townPaper, Role: genesis.RoleProvider, Key: next.Public}
	rotate := &fsm.RotateKey{PublicKey: next.Public, Proof: possession.Prove(next.Ed25519()), OverlapBlocks: keyOverlap}
	if err := t.send(ctx, townPaper, rotate); err != nil {
		return err
	}
	t.report("%s signs with a new key; its gateways can use the old one for %d heights", townPaper, keyOverlap)
	return nil
}

// dispute disputes the newest settlement of a market, as soon as there is one. The payer finds
// this percentage of its units owed. It returns the dispute's number.
func (t *clerk) dispute(ctx context.Context, payer, market, reason, note string, owed uint64) (number uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, settleWithin)
	defer cancel()
	err = poll(ctx, func() (bool, error) {
		newest, found := t.newestSettlement(payer, market)
		if !found {
			return false, errors.New("market " + market + " has no settlement to dispute")
		}
		// On a slow machine the settlement may be released meanwhile. Then the next one is disputed.
		number, err = t.disputeSettlement(ctx, newest, reason, note, owed)
		return err == nil, err
	})
	return number, err
}

// newestSettlement returns the newest settlement of a payer that costs money and is not released yet.
func (c *committee) newestSettlement(payer, market string) (newest oracle.Settlement, found bool) {
	c.leader().cluster.View().Oracle().Settlements(market, 0, func(set oracle.Settlement) bool {
		if set.Payer == payer && !set.Gross.IsZero() {
			newest, found = set, true
		}
		return true
	})
	return newest, found
}

// disputeSettlement lets the payer dispute a settlement. It finds this percentage of the units owed.
func (t *clerk) disputeSettlement(ctx context.Context, set oracle.Settlement, reason, note string, owed uint64) (number uint64, err error) {
	row := fsm.DisputedSettlement{Settlement: set.Number, Owed: set.Delta * owed / 100}
	_, o, err := t.submit(ctx, set.Payer, &fsm.Dispute{Market: set.Market, Disputes: []fsm.DisputedSettlement{row}, Reason: reason, Note: note})
	if err != nil {
		return 0, err
	}
	return strconv.ParseUint(o.Result["first"], 10, 64)
}
