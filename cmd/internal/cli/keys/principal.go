package keys

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/files/publickey"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/client"
)

// PrincipalCommand is the noun of a role, such as provider. Admins register its members.
func PrincipalCommand(role string) *cli.Command {
	noun := &cli.Command{
		Name:        role,
		Usage:       fmt.Sprintf("register, list and remove %ss", role),
		Subcommands: []*cli.Command{RegisterCommand(role), PartyListCommand(role), RemoveCommand(role)},
	}
	if role == genesis.RoleAdmin {
		noun.Usage += ", and set their threshold and delay"
		noun.Subcommands = append(noun.Subcommands, adminRulesCommand())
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
	flags := []cli.Flag{shell.DisplayNameFlag("the " + role + ", instead of the one in FILE")}
	if role == genesis.RoleProvider {
		flags = append(flags, GatewayFlag())
	}
	return &cli.Command{
		Name:      "register",
		Usage:     fmt.Sprintf("create the command that registers %s and its key", article(role)),
		ArgsUsage: "FILE",
		Description: fmt.Sprintf(`FILE is the public key file that "tallyvault key new --genesis" wrote on the owner's
machine. Compare the key id with the owner before you sign.

   tallyvault %s register public-key.json --key ann.key --genesis genesis.json --post`, role) + signing.ThresholdHelp,
		Flags:  signing.ThresholdFlags(flags...),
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
	return runWithPaperKey(c, s, signing.Step{Command: "register_principal", Title: role, N: 1, Build: func(_ int, h fsm.ThresholdHeader) any {
		return fsm.RegisterPrincipal{ThresholdHeader: h, Principal: s.Principal, Role: s.Role, DisplayName: s.DisplayName, Scopes: ScopesOf(c), PublicKey: s.PublicKey, Proof: s.Proof}
	}})
}

// runWithPaperKey signs the registration of a file's first key, and then that of its key on paper, if it has one. A run
// that has registered only the first continues with the second.
func runWithPaperKey(c *cli.Context, s publickey.File, first signing.Step) error {
	headers, err := signing.HeadersFor(c)
	if err := cmp.Or(err, s.For(headers.Cluster)); err != nil {
		return err
	}
	if !s.HasPaperKey() {
		return signing.RunSteps(c, []signing.Step{first})
	}
	if signing.ModeOf(c).Addressed() {
		if err := shell.Connected(func(ctx context.Context, _ *cli.Context, node *client.Client) error {
			// The first key vouches for the second. So it must be a valid key of this very principal.
			if k, err := shell.KeyNamed(ctx, node, s.KeyID().String()); err == nil && (k.Principal != s.Principal || k.Role != s.Role || !k.Live) {
				return shell.WithAdvice(fmt.Errorf("key %s has ended, or is not of %s %s: it was registered for %s %s", k.Key, s.Role, s.Principal, k.Role, k.Principal), "Ask for a file with a new key. Nothing was signed.")
			} else if err == nil {
				first.N = 0
				shell.PrintMessage(c, "Key %s is registered already, so only the key on paper is left.\n", s.KeyID())
			}
			return nil
		})(c); err != nil {
			return err
		}
	}
	return signing.RunSteps(c, []signing.Step{first, {Command: "register_key", Title: "paper-key", N: 1, Build: func(_ int, h fsm.ThresholdHeader) any {
		return fsm.RegisterKey{ThresholdHeader: h, Principal: s.Principal, Scopes: ScopesOf(c), PublicKey: s.PaperKey.PublicKey, Proof: s.PaperKey.Proof}
	}}})
}

// GatewayFlag limits the rights of a new key.
func GatewayFlag() cli.Flag {
	return &cli.BoolFlag{Name: "gateway", Usage: "the key of a provider may only submit readings: it cannot withdraw money or give it up in a dispute"}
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
		Usage:     "create the command that changes the name which people read beside an id",
		ArgsUsage: "ID",
		Description: `Lists, texts and statements show "Green Credit Union (green)". Only the admins can change
that name, since a name that its owner chooses could imitate another one. The id never
changes. Without --display-name, people read only the id. A node is named as node/NAME.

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
