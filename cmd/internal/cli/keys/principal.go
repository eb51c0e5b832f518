package keys

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
)

// PrincipalCommand is the noun of a role, such as provider. Admins register its members.
func PrincipalCommand(role string) *cli.Command {
	noun := &cli.Command{
		Name:        role,
		Usage:       fmt.Sprintf("register, list and remove %ss", role),
		Subcommands: []*cli.Command{RegisterCommand(role), PartyListCommand(role), RemoveCommand(role)},
	}
	if role == genesis.RoleAdmin {
		noun.Usage = "manage admins, their signature threshold and their delay"
		noun.Subcommands = append(noun.Subcommands, adminRulesCommand())
	}
	if role == genesis.RoleProvider {
		noun.Usage = "manage providers, and show how reliable they are"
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
	flags := []cli.Flag{shell.DisplayNameFlag("the " + role + ", instead of the one in FILE")}
	if role == genesis.RoleProvider {
		flags = append(flags, GatewayFlag())
	}
	return &cli.Command{
		Name:      "register",
		Usage:     fmt.Sprintf("register %s and its key", article(role)),
		ArgsUsage: "FILE",
		Description: fmt.Sprintf(`FILE is the public key file that "tallyvault key new --genesis" wrote on the owner's machine.
Compare the key ID with the owner before you sign.

   tallyvault %s register public-key.json --key ann.key --genesis genesis.json --post`, role) + signing.ThresholdHelp,
		Flags:  signing.ThresholdFlags(flags...),
		Action: func(c *cli.Context) error { return register(c, role) },
	}
}

func register(c *cli.Context, role string) error {
	s, err := publickey.ReadFrom(shell.Files(c), c.Args().First())
	if err != nil {
		return err
	}
	if s.Role != role {
		return fmt.Errorf("%s is the public key file of %s, not of %s", c.Args().First(), article(s.Role), article(role))
	}
	if c.IsSet("display-name") {
		s.DisplayName = c.String("display-name")
	}
	r, err := newRegistration(c, s)
	if err != nil {
		return err
	}
	if s.HasPaperKey() && signing.ModeOf(c).Addressed() {
		if err := shell.Connected(r.checkFirstKey)(c); err != nil {
			return err
		}
	}
	return r.run(c, signing.Step{Command: "register_principal", Title: role, N: 1, Build: func(_ int, h fsm.ThresholdHeader) any {
		return fsm.RegisterPrincipal{ThresholdHeader: h, Principal: s.Principal, Role: s.Role, DisplayName: s.DisplayName, Scopes: r.scopes, PublicKey: s.PublicKey, Proof: s.Proof}
	}})
}

// GatewayFlag limits the rights of a new key.
func GatewayFlag() cli.Flag {
	return &cli.BoolFlag{Name: "gateway", Usage: "limit a provider's key to submitting readings, so that it cannot withdraw money or concede a dispute"}
}

// ScopesOf returns the rights of a new key, or nil for all of its role.
func ScopesOf(c *cli.Context) []string {
	if c.Bool("gateway") {
		return []string{"submit_reading"}
	}
	return nil
}

func RenameCommand() *cli.Command {
	return &cli.Command{
		Name:      "rename",
		Usage:     "change the display name of a principal or node",
		ArgsUsage: "ID",
		Description: `Lists, texts and statements show "Green Credit Union (green)". Only the admins can change that
name, since a name that its owner chooses could imitate another one. The ID never changes. Omit
--display-name to show only the ID. For a node, pass node/NAME.

   tallyvault rename green --display-name "Green Credit Union" \
      --key ann.key --genesis genesis.json --post
   tallyvault rename node/node-a --display-name "City Utility" --key ann.key --genesis genesis.json --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(shell.DisplayNameFlag("the principal or node")),
		Action: func(c *cli.Context) error {
			kind, id := fsm.NamedPrincipal, c.Args().First()
			if node, is := strings.CutPrefix(id, "node/"); is {
				kind, id = fsm.NamedNode, node
			}
			return signing.RunThreshold(c, "set_display_name", func(h fsm.ThresholdHeader) (any, error) {
				return fsm.SetDisplayName{ThresholdHeader: h, Kind: kind, ID: id, DisplayName: c.String("display-name")}, nil
			})
		},
	}
}
