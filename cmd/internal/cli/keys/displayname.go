package keys

import (
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/fsm"
)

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
			return signing.Decide(c, "set_display_name", &fsm.SetDisplayName{Kind: kind, ID: id, DisplayName: c.String("display-name")})
		},
	}
}
