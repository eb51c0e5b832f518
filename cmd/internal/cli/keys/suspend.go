package keys

import (
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
)

func providerSuspendCommand() *cli.Command {
	return setProviderCommand("suspend", false, "create the command that suspends a provider",
		`New readings of a suspended provider are refused. Those that are accepted already are decided
and settled, and the provider can withdraw its money. The provider sees the reason.

   tallyvault provider suspend sunny --reason "meter roof-1 was opened" \
      --key ann.key --genesis genesis.json --post`)
}

func providerReadmitCommand() *cli.Command {
	return setProviderCommand("readmit", true, "create the command that readmits a suspended provider",
		`The provider's readings are accepted again. The next reading of each meter also credits the
units counted since the suspension. If they must not count, rebase the meter before:
tallyvault meter exchange --help.

   tallyvault provider readmit sunny --reason "the meter has a new seal" \
      --key ann.key --genesis genesis.json --post`)
}

func setProviderCommand(verb string, active bool, usage, description string) *cli.Command {
	return &cli.Command{
		Name: verb, Usage: usage, ArgsUsage: "NAME", Description: description + signing.ThresholdHelp,
		Flags:  signing.ThresholdFlags(shell.ReasonFlag()),
		Before: shell.Needs("reason"),
		Action: func(c *cli.Context) error {
			name := strings.TrimPrefix(c.Args().First(), "provider/")
			return signing.Decide(c, "set_provider", &fsm.SetProvider{Provider: name, Active: active, Reason: c.String("reason")})
		},
	}
}
