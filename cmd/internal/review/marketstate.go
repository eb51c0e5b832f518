package review

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// MarketState is a market as the cluster has it, with the time in which epochs are counted.
type MarketState struct {
	api.Market
	Exists  bool
	Cluster api.Status
	Words   words.Describer // with a genesis
}

// ReadMarket reads a market, which need not exist.
func ReadMarket(ctx context.Context, node *client.Client, describer words.Describer, id string) (m MarketState, err error) {
	m.Words = describer
	if m.Market, m.Exists, err = narrow.Market(ctx, node, id); err != nil {
		return m, err
	}
	if m.Cluster, err = node.Status(ctx); err != nil {
		return m, fmt.Errorf("requesting the current epoch: %w", err)
	}
	return m, nil
}

// RowAt returns the parameters that apply in an epoch if nobody changes them. A change decided
// before, for the same epoch or an earlier one, stays.
func (m MarketState) RowAt(epoch uint64) genesis.Market {
	row := m.MarketRow
	for _, next := range m.Scheduled {
		if uint64(next.ActivationEpoch) <= epoch {
			row = next.MarketRow
		}
	}
	return row.Parameters()
}

// EpochAfter returns the first epoch that begins after a span of time.
func (m MarketState) EpochAfter(span time.Duration) uint64 {
	blocks := uint64(span.Milliseconds())/uint64(m.Words.Genesis.BlockMs) + 1
	return (uint64(m.Cluster.Height)+blocks)/m.Words.Genesis.EpochBlocks + 1
}

// EpochStart estimates when an epoch begins.
func (m MarketState) EpochStart(epoch uint64) string {
	at, known := m.epochTime(epoch)
	if !known {
		return "some year"
	}
	return words.Time(at)
}

// epochTime is [MarketState.EpochStart] in unix ms.
func (m MarketState) epochTime(epoch uint64) (at int64, known bool) {
	const farthest = 1_000_000 // epochs; beyond that, an estimate means nothing
	if epoch > uint64(m.Cluster.Epoch)+farthest {
		return 0, false
	}
	blocks := int64(epoch*m.Words.Genesis.EpochBlocks) - int64(m.Cluster.Height)
	at = m.Cluster.Now + blocks*int64(m.Words.Genesis.BlockMs)
	return at - at%1000, true
}

// isReplaced reports whether a series replaces the market's price when an epoch begins. Epoch 0 means from the start.
func (m MarketState) isReplaced(epoch uint64) bool {
	at, known := m.epochTime(epoch)
	return m.Series != nil && epoch > 0 && (!known || at >= m.Series.Start)
}

// Changes describes what a new row changes from an epoch on, or returns "" if that is nothing. Epoch 0 means from the start.
// It warns if a row for a later epoch, which was decided before, takes the change back.
func (m MarketState) Changes(row genesis.Market, epoch uint64) string {
	before := m.RowAt(epoch)
	if len(m.Words.MarketChanges(before, row)) == 0 && (epoch > 0 || !m.Uncredited) {
		return ""
	}
	var b strings.Builder
	if !m.Words.Terminal { // the headline and the report of a screen have the changes
		b.WriteString(m.difference(row, epoch))
	}
	switch {
	case epoch > 0:
		format := "Epoch %d begins at about %s. All admins must have signed before.\n"
		if m.Words.Terminal { // the deadline says the rest
			format = "Epoch %d: about %s.\n"
		}
		fmt.Fprintf(&b, format, epoch, m.EpochStart(epoch))
		if m.Uncredited {
			b.WriteString("With --from-start it would apply immediately.\n")
		}
	case m.Uncredited:
		b.WriteString("The price and the fee hold for all readings, also for earlier ones. All admins must have signed before the first one is credited.\n")
		if before.QuorumThresholdPpm != row.QuorumThresholdPpm || !m.Words.Terminal {
			b.WriteString("A new quorum holds only for readings that arrive from the next epoch on. Open readings keep their electorate.\n")
		}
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
		later := m.Words.MarketChanges(row, next.MarketRow.Parameters())
		table := words.Columns(append([][]string{{"parameter", "before", "then"}}, later...))
		if m.Words.Terminal { // only indented lines belong to the caution
			table = strings.Join(words.Each(later, func(row []string) string { return "  " + changeLine(row) }), "")
		}
		fmt.Fprintf(&b, "CAUTION: parameters for epoch %d were decided before, and replace these then:\n%s", uint64(next.ActivationEpoch), table)
	}
	return b.String()
}

// difference lists the parameters that a new row changes from an epoch on.
func (m MarketState) difference(row genesis.Market, epoch uint64) string {
	before, from := m.RowAt(epoch), fmt.Sprintf("from epoch %d", epoch)
	if epoch == 0 {
		from = "from the start"
	}
	rows := append(m.Words.MarketChanges(before, row), []string{silentOracles, SilentOracles(before, m.Oracles), SilentOracles(row, m.Oracles)})
	if m.Words.Terminal {
		return strings.Join(words.Each(rows, changeLine), "")
	}
	return words.Columns(append([][]string{{"parameter", "before", from}}, rows...))
}

const silentOracles = "oracles that may be silent"

// SilentOracles shows how many oracles of a market may be silent: "1 of 3".
func SilentOracles(row genesis.Market, oracles []api.OracleWeight) string {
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

// Rollback describes the effect of undoing a change, or returns "" if that is not possible.
func (m MarketState) Rollback(change uint64) string {
	if m.Previous != nil && change == uint64(m.Previous.ChangedEpoch) {
		next, last := uint64(m.Cluster.Epoch)+1, uint64(m.Previous.RollbackUntil)
		return m.difference(m.Previous.MarketRow.Parameters(), next) + fmt.Sprintf(
			"The parameters return with the epoch after the last signature. That must come before the end of epoch %d, at about %s.\n", last, m.EpochStart(last+1))
	}
	for _, next := range m.Scheduled {
		if change == uint64(next.ActivationEpoch) {
			return m.difference(m.RowAt(change-1), change) + fmt.Sprintf(
				"The change is planned for epoch %d, which begins at about %s.\n", change, m.EpochStart(change))
		}
	}
	return ""
}
