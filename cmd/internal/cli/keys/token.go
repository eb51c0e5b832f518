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
		Description: `The token is a JWT signed by your key, valid for one cluster and at most five minutes. Anyone
who has it can read as you during that time, and for 30 seconds more: nodes allow that much clock
skew.

   TOKEN=$(tallyvault token --key auditor.key --genesis genesis.json)
   curl -H "Authorization: Bearer $TOKEN" https://a.example:8443/v1/accounts`,
		Flags: []cli.Flag{
			shell.KeyFlag("the reader"), shell.GenesisFlag(""),
			&cli.StringFlag{Name: "cluster", Usage: "`ID` of the cluster, 32 hex digits; instead of --genesis"},
			&cli.DurationFlag{Name: "ttl", Value: api.MaxTokenLife, Usage: "lifetime of the token, at most 5m; nodes accept it 30s longer"}, shell.PassphraseFlag(),
			shell.TypedJSONFlag(),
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
	now := time.Now()
	text, err := api.SignTokenWith(key, hex.EncodeToString(cluster[:]), now, c.Duration("ttl"))
	if keysign.Failed(err) {
		return err
	} else if err != nil {
		return shell.Usage("%v", err)
	}
	expires := now.Add(c.Duration("ttl")).Truncate(time.Second) // a JWT counts in seconds
	return shell.Print(c, accessToken{text, expires.UnixMilli()}, text+"\n")
}

// accessToken is the JSON output of "token".
type accessToken struct {
	Token     string `json:"token"`
	ExpiresAt int64  `json:"expires_at"`
}
