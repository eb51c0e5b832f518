package market

import (
	"context"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client"
)

func marketRollbackCommand() *cli.Command {
	return &cli.Command{
		Name:      "rollback",
		Usage:     "undo the latest change of a market",
		ArgsUsage: "MARKET",
		Description: `A planned change is cancelled. One that applies already can be undone for 24 epochs: the
parameters from before it return with the next epoch. What was settled meanwhile stays as
it is. You see the difference before you sign.

   tallyvault market rollback energy --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(
			&cli.Uint64Flag{Name: "activation-epoch", Usage: "epoch from which the change applies (default: that of the latest change)"},
		),
		Before: shell.Needs("genesis"),
		Action: shell.Connected(marketRollback),
	}
}

func marketRollback(ctx context.Context, c *cli.Context, node *client.Client) error {
	m, err := namedMarket(ctx, c, node)
	if err != nil {
		return err
	}
	undoable := m.undoable()
	if len(undoable) == 0 {
		return shell.WithAdvice(fmt.Errorf("market %s has no change that can be rolled back", m.Market.Market),
			"tallyvault market history %s shows all changes. To bring old parameters back, set them: tallyvault market set --help.", phrase.Quote(m.Market.Market))
	}
	change := undoable[len(undoable)-1]
	if c.IsSet("activation-epoch") {
		change = c.Uint64("activation-epoch")
	} else if m.undone() {
		return shell.WithAdvice(fmt.Errorf("the newest change of market %s is undone already: the parameters from before it return with epoch %d", m.Market.Market, change),
			"To keep the change after all, cancel the undoing: --activation-epoch %d.", change)
	}
	if m.Rollback(change) == "" {
		epochs := strings.Join(words.Each(undoable, func(epoch uint64) string { return fmt.Sprint(epoch) }), " or ")
		return shell.Usage("--activation-epoch %d: the changes of market %s that can be rolled back apply from epoch %s", change, m.Market.Market, epochs)
	}
	return signing.RunThreshold(c, "rollback_market", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.RollbackMarket{ThresholdHeader: h, Market: m.Market.Market, ActivationEpoch: change}, nil
	})
}

// undone reports whether the newest planned change brings back the parameters from before the
// last one.
func (m marketState) undone() bool {
	n := len(m.Scheduled)
	return n > 0 && m.Previous != nil && m.Scheduled[n-1].MarketRow == m.Previous.MarketRow
}

// undoable returns the activation epochs of the changes that can be rolled back, in order.
func (m marketState) undoable() []uint64 {
	var list []uint64
	if m.Previous != nil {
		list = append(list, uint64(m.Previous.ChangedEpoch))
	}
	for _, next := range m.Scheduled {
		list = append(list, uint64(next.ActivationEpoch))
	}
	return list
}
