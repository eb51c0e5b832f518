package demo

import (
	"cmp"
	"fmt"
	"os"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/lab/sandbox"
)

// DevCommand runs a sandbox.
func DevCommand() *cli.Command {
	return &cli.Command{
		Name:  "dev",
		Usage: "run a sandbox of three nodes, with keys, money and a meter",
		Description: `Starts a committee of three nodes on this machine, and prints the commands
to try in a second terminal. It has a key for each role, a funded payer and
treasury, a meter, and oracle agents that judge any meter. It is not for real
money, and it leaves your saved cluster and your keys alone.

   tallyvault dev
   tallyvault dev --dir other --port 7400

With --fund it is the committee of a fund, with three companies and their
sheets for last month. You play the verifier too.

   tallyvault dev --fund

Ctrl-C stops all its processes, and the next start continues where it
stopped. To start over, remove the directory. See docs/quickstart.md#the-sandbox.`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "fund", Usage: "set up a fund that pays monthly claims"},
			&cli.BoolFlag{Name: "revive", Usage: "in the running sandbox, restart stopped processes and restart the agents"},
			&cli.StringFlag{Name: "dir", Usage: "`DIR` for all files", DefaultText: "tallyvault-dev, or tallyvault-dev-fund"},
			&cli.IntFlag{Name: "port", Usage: "`PORT` of the web UI; the nodes use nine of the next 23", DefaultText: "as before, or " + strconv.Itoa(sandbox.DefaultPort)},
			&cli.StringFlag{Name: "host", Usage: "loopback `ADDRESS` of a new sandbox", DefaultText: sandbox.DefaultHost},
		},
		Before: shell.NeedsAnd(checkDev),
		Action: runDev,
	}
}

func checkDev(c *cli.Context) error {
	if port := c.Int("port"); c.IsSet("port") && (port < sandbox.MinPort || port > sandbox.MaxPort) {
		return shell.Usage("--port %d: want %d to %d", port, sandbox.MinPort, sandbox.MaxPort)
	}
	if host := c.String("host"); c.IsSet("host") && !sandbox.IsLoopback(host) {
		return shell.Usage("--host %q: want a loopback address such as 127.0.0.2, since a sandbox is for this machine only", host)
	}
	return nil
}

func runDev(c *cli.Context) error {
	dir := cmp.Or(c.String("dir"), sandbox.DefaultDir(c.Bool("fund")))
	if c.Bool("revive") {
		if err := sandbox.Revive(c.Context, dir); err != nil {
			return err
		}
		return shell.Printf(c, "All processes of the sandbox are running.\n")
	}
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("finding the tallyvault executable: %w", err)
	}
	ctx, stop := shell.UntilHangup(c.Context)
	defer stop()
	return sandbox.Run(ctx, sandbox.Config{
		Program: program,
		Dir:     dir,
		Fund:    c.Bool("fund"),
		Host:    c.String("host"),
		Port:    c.Int("port"),
		Out:     c.App.Writer,
	})
}
