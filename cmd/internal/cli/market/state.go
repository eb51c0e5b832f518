package market

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intake"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// marketState is a market as the cluster has it, with the time in which epochs are counted.
type marketState struct {
	api.Market
	exists  bool
	status  api.Status
	genesis *genesis.Signed
	words   words.Describer
}

func readMarket(ctx context.Context, c *cli.Context, node *client.Client, id string) (marketState, error) {
	g, err := shell.ReadGenesis(c)
	m := marketState{genesis: g}
	if err != nil {
		return m, err
	}
	if m.words, err = shell.DescriberFrom(ctx, c, node); err != nil {
		return m, err
	}
	if m.Market, m.exists, err = intake.Market(ctx, node, id); err != nil {
		return m, err
	}
	if m.status, err = node.Status(ctx); err != nil {
		return m, fmt.Errorf("requesting the current epoch: %w", err)
	}
	return m, nil
}

// rowAt returns the parameters that apply in an epoch if nobody changes them. A change decided
// before, for the same epoch or an earlier one, stays.
func (m marketState) rowAt(epoch uint64) genesis.Market {
	row := m.MarketRow
	for _, next := range m.Scheduled {
		if uint64(next.ActivationEpoch) <= epoch {
			row = next.MarketRow
		}
	}
	return row.Parameters()
}

// epochAfter returns the first epoch that begins after a span of time.
func (m marketState) epochAfter(span time.Duration) uint64 {
	blocks := uint64(span.Milliseconds())/uint64(m.genesis.BlockMs) + 1
	return (uint64(m.status.Height)+blocks)/m.genesis.EpochBlocks + 1
}

// startOf estimates when an epoch begins.
func (m marketState) startOf(epoch uint64) string {
	const farthest = 1_000_000 // epochs; beyond that, an estimate means nothing
	if epoch > uint64(m.status.Epoch)+farthest {
		return "some year"
	}
	blocks := int64(epoch*m.genesis.EpochBlocks) - int64(m.status.Height)
	at := m.status.Now + blocks*int64(m.genesis.BlockMs)
	return words.Time(at - at%1000)
}

// changes describes what a new row changes from an epoch on, or returns "" if that is nothing. Epoch 0 means from the start.
// It warns if a row for a later epoch, which was decided before, takes the change back.
func (m marketState) changes(row genesis.Market, epoch uint64) string {
	before := m.rowAt(epoch)
	if len(m.words.MarketChanges(before, row)) == 0 && (epoch > 0 || !m.Uncredited) {
		return ""
	}
	var b strings.Builder
	b.WriteString(m.difference(row, epoch))
	switch {
	case epoch > 0:
		fmt.Fprintf(&b, "Epoch %d begins at about %s. All admins must have signed before.\n", epoch, m.startOf(epoch))
	case m.Uncredited:
		b.WriteString("The price and the fee hold for all readings, also for earlier ones. All admins must have signed before the first one is credited.\n" +
			"A new quorum holds only for readings that arrive from the next epoch on. Open readings keep their electorate.\n")
	default:
		b.WriteString("The cluster will refuse this command: the market exists, and can no longer be set from the start.\n")
	}
	if before.Unit != row.Unit {
		fmt.Fprintf(&b, "CAUTION: meters keep their registers and decimals, so what counted as 1 %s then counts as 1 %s. To convert them, add a market and use tallyvault meter move.\n",
			phrase.Escape(before.Unit), phrase.Escape(row.Unit))
	}
	for _, next := range m.Scheduled {
		if uint64(next.ActivationEpoch) <= epoch {
			continue
		}
		fmt.Fprintf(&b, "CAUTION: parameters for epoch %d were decided before, and replace these then:\n%s", uint64(next.ActivationEpoch),
			shell.Table(append([][]string{{"parameter", "before", "then"}}, m.words.MarketChanges(row, next.MarketRow.Parameters())...)))
	}
	return b.String()
}

// difference lists the parameters that a new row changes from an epoch on.
func (m marketState) difference(row genesis.Market, epoch uint64) string {
	before, from := m.rowAt(epoch), fmt.Sprintf("from epoch %d", epoch)
	if epoch == 0 {
		from = "from the start"
	}
	list := append([][]string{{"parameter", "before", from}}, m.words.MarketChanges(before, row)...)
	return shell.Table(append(list, []string{"oracles that may be silent", silentOracles(before, m.Oracles), silentOracles(row, m.Oracles)}))
}

// silentOracles shows how many oracles of a market may be silent: "1 of 3".
func silentOracles(row genesis.Market, oracles []api.OracleWeight) string {
	var weights []genesis.OracleWeight
	for _, o := range oracles {
		weights = append(weights, genesis.OracleWeight{Market: row.Market, Oracle: o.Oracle, Weight: uint64(o.Weight)})
	}
	silent, all, refusal := fsm.SilentOracles(row, weights)
	if refusal != nil {
		return "refused" // the cluster refuses these parameters too
	}
	return fmt.Sprintf("%d of %d", silent, all)
}

// rollback describes the effect of undoing a change, or returns "" if that is not possible.
func (m marketState) rollback(change uint64) string {
	if m.Previous != nil && change == uint64(m.Previous.ChangedEpoch) {
		next, last := uint64(m.status.Epoch)+1, uint64(m.Previous.RollbackUntil)
		return m.difference(m.Previous.MarketRow.Parameters(), next) + fmt.Sprintf(
			"The parameters return with the epoch after the last signature. That must come before the end of epoch %d, at about %s.\n", last, m.startOf(last+1))
	}
	for _, next := range m.Scheduled {
		if change == uint64(next.ActivationEpoch) {
			return m.difference(m.rowAt(change-1), change) + fmt.Sprintf(
				"The change is planned for epoch %d, which begins at about %s.\n", change, m.startOf(change))
		}
	}
	return ""
}
