package importer

import (
	"context"
	"errors"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client"
)

// AskOnce reads from a node without retries, for a signer who may be offline.
func AskOnce(c *cli.Context, read func(context.Context, *client.Client) error) error {
	if shell.ReadingKey(c) == "" {
		return errors.New("no key that may read was given")
	}
	node, err := shell.DialReader(c, client.Config{URLs: c.StringSlice("api"), NoRetry: true})
	if err != nil {
		return err
	}
	defer node.Close()
	ctx, cancel := signing.Checking(c)
	defer cancel()
	return read(ctx, node)
}

// UnitOf returns the unit of a market: as the nodes state it, or else as the genesis does. It is "" if neither has the market.
func UnitOf(c *cli.Context, market string) (counted string, err error) {
	g, err := shell.OptionalGenesis(c)
	if err != nil || g == nil {
		return "", err
	}
	if at := slices.IndexFunc(g.Markets, func(m genesis.Market) bool { return m.Market == market }); at >= 0 {
		counted = g.Markets[at].Unit
	}
	err = AskOnce(c, func(ctx context.Context, node *client.Client) error {
		m, known, err := narrow.Market(ctx, node, market)
		if known {
			counted = m.Unit
		}
		return err
	})
	if errors.Is(err, client.ErrFalseAnswer) {
		return "", err
	}
	return counted, nil
}

// NameOtherMarkets explains an empty list of the usual market, if other markets have had readings.
func NameOtherMarkets(ctx context.Context, c *cli.Context, node *client.Client) {
	if c.IsSet("market") {
		return
	}
	markets, _ := shell.FetchMarkets(ctx, node) // the list is right without this note
	var others []string
	for _, m := range markets {
		if m.Market != c.String("market") && m.LastReading > 0 {
			others = append(others, phrase.Quote(m.Market))
		}
	}
	if len(others) > 0 {
		shell.PrintMessage(c, "This list is of market %s. For another one, pass --market %s.\n", c.String("market"), phrase.List(others, "or"))
	}
}
