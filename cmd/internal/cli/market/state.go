package market

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/meterdata/intake"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/transport/client/command"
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

// changes describes what a new row changes from an epoch on, or returns "" if that is nothing.
// It warns if a row for a later epoch, which was decided before, takes the change back.
func (m marketState) changes(row genesis.Market, epoch uint64) string {
	if len(m.words.MarketChanges(m.rowAt(epoch), row)) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString(m.difference(row, epoch))
	fmt.Fprintf(&b, "Epoch %d begins at about %s. All admins must have signed before.\n", epoch, m.startOf(epoch))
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
	before := m.rowAt(epoch)
	list := append([][]string{{"parameter", "before", fmt.Sprintf("from epoch %d", epoch)}}, m.words.MarketChanges(before, row)...)
	return shell.Table(append(list, []string{"oracles that may be silent", silentOracles(before, m.Oracles), silentOracles(row, m.Oracles)}))
}

// Compare shows an admin who signs a file what it changes in a market. The file has all
// parameters, and a changed one is hard to find among them.
func Compare(c *cli.Context, e envelope.Envelope) {
	parsed, err := command.Parse(e)
	if err != nil || !c.IsSet("genesis") {
		return
	}
	var id, none string
	var changes func(marketState) string
	switch b := parsed.Body().(type) {
	case *fsm.SetMarket:
		id, none = b.Market.Market, "This command changes nothing: the market has these parameters already.\n"
		changes = func(m marketState) string { return m.changes(b.Market, b.ActivationEpoch) }
	case *fsm.RollbackMarket:
		id, none = b.Market, "The cluster will refuse this command: this change can no longer be rolled back.\n"
		changes = func(m marketState) string { return m.rollback(b.ActivationEpoch) }
	default:
		return
	}
	m, err := readMarketOnce(c, id)
	switch {
	case err != nil:
		shell.PrintMessage(c, "The parameters in force could not be read from the cluster. Compare all of them yourself.\n\n")
	case m.exists:
		shell.PrintMessage(c, "%s\n", cmp.Or(changes(m), none))
	}
}

// readMarketOnce reads a market without retries, for the text before signing.
func readMarketOnce(c *cli.Context, id string) (marketState, error) {
	key, err := shell.ReadKey(c, shell.ReadingKey(c))
	if err != nil {
		return marketState{}, err
	}
	node, err := shell.DialWith(c, client.Config{URLs: c.StringSlice("api"), NoRetry: true}, &key)
	if err != nil {
		return marketState{}, err
	}
	defer node.Close()
	ctx, cancel := context.WithTimeout(c.Context, shell.TimeToCompare)
	defer cancel()
	m, err := readMarket(ctx, c, node, id)
	m.words.Terminal = shell.OnTerminal(c.App.ErrWriter)
	return m, err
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
