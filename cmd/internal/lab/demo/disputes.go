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

// complaint is the dispute of a payer in a market.
type complaint struct {
	payer, market, reason, note string
	owed                        uint64 // percent of the units that the payer finds owed
}

var (
	robots  = complaint{brewery, "ad", oracle.NotOwed, "half of the readers were robots", 50}
	files   = complaint{university, "storage", oracle.FalseReading, "nobody remembers these files", 0}
	holiday = complaint{cityUtility, energy, oracle.FalseReading, "nobody was at home on that day", 20}
)

// agree ends the dispute about robots with a key of the provider.
func (t *clerk) agree(ctx context.Context, key string, number uint64) error {
	return t.send(ctx, key, &fsm.Agree{Market: robots.market, Disputes: []uint64{number}})
}

// dismiss ends the dispute about files by a decision of the admins.
func (t *clerk) dismiss(ctx context.Context, number uint64) error {
	return t.asAdmins(ctx, &fsm.Resolve{Market: files.market, Resolutions: []fsm.Resolution{{Dispute: number}}, Note: "the files are there"})
}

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
	number, err := t.awaitDispute(ctx, robots)
	if err == nil {
		err = t.agree(ctx, nextPaperKey, number)
	}
	if err != nil {
		return err
	}
	t.report("dispute ad/%d: %s agrees, and %s gets its money back", number, townPaper, brewery)
	if number, err = t.awaitDispute(ctx, files); err != nil {
		return err
	}
	if err := t.dismiss(ctx, number); err != nil {
		return fmt.Errorf("dismissing a dispute: %w", err)
	}
	t.report("dispute storage/%d: dismissed, and %s loses its bond", number, university)
	return nil
}

// rotatePaperKey replaces the key of townPaper. Its gateways still use the old one.
func (t *clerk) rotatePaperKey(ctx context.Context) error {
	next := t.keys[nextPaperKey]
	possession := genesis.Possession{Cluster: t.Genesis.Cluster, Principal: townPaper, Role: genesis.RoleProvider, Key: next.Public}
	rotate := &fsm.RotateKey{PublicKey: next.Public, Proof: possession.Prove(next.Ed25519()), OverlapBlocks: keyOverlap}
	if err := t.send(ctx, townPaper, rotate); err != nil {
		return err
	}
	t.report("%s signs with a new key; its gateways can use the old one for %d heights", townPaper, keyOverlap)
	return nil
}

// awaitDispute disputes the newest settlement, as soon as there is one. It returns the dispute's number.
func (t *clerk) awaitDispute(ctx context.Context, d complaint) (number uint64, err error) {
	var newest oracle.Settlement
	err = poll(ctx, func() (found bool, _ error) {
		newest, found = t.newestSettlement(d)
		return found, errors.New("market " + d.market + " has no settlement to dispute")
	})
	if err != nil {
		return 0, err
	}
	return t.disputeSettlement(ctx, newest, d)
}

// newestSettlement returns the newest settlement of a payer that costs money and is not released yet.
func (c *committee) newestSettlement(d complaint) (newest oracle.Settlement, found bool) {
	c.view().Oracle().Settlements(d.market, 0, func(set oracle.Settlement) bool {
		if set.Payer == d.payer && !set.Gross.IsZero() {
			newest, found = set, true
		}
		return true
	})
	return newest, found
}

// disputeSettlement lets the payer dispute a settlement.
func (t *clerk) disputeSettlement(ctx context.Context, set oracle.Settlement, d complaint) (number uint64, err error) {
	row := fsm.DisputedSettlement{Settlement: set.Number, Owed: set.Delta * d.owed / 100}
	_, o, err := t.submit(ctx, set.Payer, &fsm.Dispute{Market: set.Market, Disputes: []fsm.DisputedSettlement{row}, Reason: d.reason, Note: d.note})
	if err != nil {
		return 0, err
	}
	return strconv.ParseUint(o.Result["first"], 10, 64)
}
