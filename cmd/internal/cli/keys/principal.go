package keys

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/files/publickey"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// PrincipalCommand is the noun of a role, such as provider. Admins register its members.
func PrincipalCommand(role string) *cli.Command {
	noun := &cli.Command{
		Name:        role,
		Usage:       fmt.Sprintf("register and list %ss", role),
		Subcommands: []*cli.Command{RegisterCommand(role), PartyListCommand(role)},
	}
	if role == genesis.RoleProvider {
		noun.Usage += ", and show how reliable they are"
		noun.Subcommands = append(noun.Subcommands,
			providerReputationCommand(), providerServiceCommand(), providerSuspendCommand(), providerReadmitCommand())
	}
	return noun
}

func article(role string) string {
	if role[0] == 'a' || role[0] == 'o' {
		return "an " + role
	}
	return "a " + role
}

func RegisterCommand(role string) *cli.Command {
	return &cli.Command{
		Name:      "register",
		Usage:     fmt.Sprintf("create the command that registers %s and its key", article(role)),
		ArgsUsage: "FILE",
		Description: fmt.Sprintf(`FILE is the public key file that "tallyvault key new --genesis" wrote on the owner's
machine. Compare the key id with the owner before you sign.

   tallyvault %s register public-key.json --key ann.key --genesis genesis.json --post`, role) + signing.ThresholdHelp,
		Flags:  signing.ThresholdFlags(shell.DisplayNameFlag("the " + role + ", instead of the one in FILE")),
		Action: func(c *cli.Context) error { return register(c, role) },
	}
}

func register(c *cli.Context, role string) error {
	s, err := publickey.ReadFile(c.Args().First())
	if err != nil {
		return err
	}
	if s.Role != role {
		return fmt.Errorf("%s is the public key file of %s, not of %s", c.Args().First(), article(s.Role), article(role))
	}
	if c.IsSet("display-name") {
		s.DisplayName = c.String("display-name")
	}
	return signing.RunThreshold(c, "register_principal", func(h fsm.ThresholdHeader) (any, error) {
		return fsm.RegisterPrincipal{ThresholdHeader: h, Principal: s.Principal, Role: s.Role, DisplayName: s.DisplayName, PublicKey: s.PublicKey, Proof: s.Proof}, s.For(h.Cluster)
	})
}
