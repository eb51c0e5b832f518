package shell

import (
	"github.com/urfave/cli/v2"
)

// OpsDefault is the default address of the operator's listener. It accepts connections
// from this machine only, because it speaks plain HTTP.
const OpsDefault = "127.0.0.1:9401"

func OpsHostFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: "ops-host", Usage: "further host `NAME` by which monitoring reaches --ops-addr, repeatable"}
}

// OpsHosts returns the names of this machine that the settings contain.
func OpsHosts(c *cli.Context) []string {
	return append(c.StringSlice("ops-host"), c.String("ops-addr"))
}
