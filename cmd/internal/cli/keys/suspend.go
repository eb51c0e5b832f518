package keys

import (
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
)

func providerSuspendCommand() *cli.Command {
	return &cli.Command{
		Name:      "suspend",
		Usage:     "suspend a provider",
		ArgsUsage: "NAME",
		Description: `New readings of a suspended provider are refused. Those that are accepted already are decided
and settled, and the provider can withdraw its money. The provider sees the reason.

   tallyvault provider suspend sunny --reason "meter roof-1 was opened" \
      --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags:  signing.ThresholdFlags(shell.ReasonFlag()),
		Before: shell.Needs("reason"),
		Action: func(c *cli.Context) error { return setProvider(c, false) },
	}
}

func providerReadmitCommand() *cli.Command {
	return &cli.Command{
		Name:      "readmit",
		Usage:     "readmit a suspended provider",
		ArgsUsage: "NAME",
		Description: `The provider's readings are accepted again. The next reading of each meter also credits the
units counted since the suspension. If they must not count, rebase the meter first:
tallyvault meter exchange --help.

   tallyvault provider readmit sunny --reason "the meter has a new seal" \
      --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags:  signing.ThresholdFlags(shell.ReasonFlag()),
		Before: shell.Needs("reason"),
		Action: func(c *cli.Context) error { return setProvider(c, true) },
	}
}

func setProvider(c *cli.Context, active bool) error {
	name := strings.TrimPrefix(c.Args().First(), "provider/")
	return signing.RunThreshold(c, "set_provider", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.SetProvider{ThresholdHeader: h, Provider: name, Active: active, Reason: c.String("reason")}, nil
	})
}
