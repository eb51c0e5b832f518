package keys

import (
	"encoding/hex"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/internal/keysign"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TokenCommand() *cli.Command {
	return &cli.Command{
		Name:  "token",
		Usage: "print an access token to read the API with curl",
		Description: `The token is a JWT signed by your key, valid for one cluster and at most five
minutes. Anyone who has it can read as you during that time, and for 30 seconds more:
nodes allow so much for clocks that differ.

   curl -H "Authorization: Bearer $(tallyvault token --key auditor.key --genesis genesis.json)" \
      https://a.example:8443/v1/accounts`,
		Flags: []cli.Flag{
			shell.KeyFlag("the reader"), shell.GenesisFlag(""),
			&cli.StringFlag{Name: "cluster", Usage: "`ID` of the cluster, 32 hex digits; instead of --genesis"},
			&cli.DurationFlag{Name: "ttl", Value: api.MaxTokenLife, Usage: "lifetime of the token, at most 5m; nodes accept it 30s longer"}, shell.PassphraseFlag(),
		},
		Before: shell.Needs("key"),
		Action: token,
	}
}

func token(c *cli.Context) error {
	cluster, err := clusterOf(c)
	if err != nil {
		return err
	}
	if cluster == ([16]byte{}) {
		return shell.Usage("--genesis or --cluster must be given")
	}
	key, err := shell.ReadKey(c, c.String("key"))
	if err != nil {
		return err
	}
	text, err := api.SignTokenWith(key, hex.EncodeToString(cluster[:]), time.Now(), c.Duration("ttl"))
	if keysign.Failed(err) {
		return err
	} else if err != nil {
		return shell.Usage("%v", err)
	}
	return shell.Printf(c, "%s\n", text)
}
