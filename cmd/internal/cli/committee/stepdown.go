package committee

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

func NodeStepDownCommand() *cli.Command {
	return &cli.Command{
		Name:  "step-down",
		Usage: "transfer leadership to another node before a restart",
		Description: `Run this on the node's machine. If the node is the leader, it transfers leadership to another
node, and the command prints the new leader. On a follower, nothing changes. Clients wait for
about a second during the transfer.

   tallyvault node step-down
   tallyvault node step-down --config /etc/tallyvault/node.yaml

A node also transfers leadership on a graceful shutdown. Use this command before work on its
network or disk, or to restart only after another node has taken over:

   tallyvault node step-down && sudo systemctl restart tallyvault`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "ops-addr", Value: shell.OpsDefault, Usage: "`ADDRESS` at which the node serves health checks"},
			shell.TypedJSONFlag(),
		},
		Action: nodeStepDown,
	}
}

// stepDownTimeout is longer than the node tries.
const stepDownTimeout = 15 * time.Second

func nodeStepDown(c *cli.Context) error {
	host, port, err := net.SplitHostPort(c.String("ops-addr"))
	if err != nil {
		return shell.Usage("--ops-addr %q: want HOST:PORT, as in the settings of the node", c.String("ops-addr"))
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "localhost" // the node listens at all addresses
	}
	request, err := http.NewRequestWithContext(c.Context, http.MethodPost, "http://"+net.JoinHostPort(host, port)+"/step-down", http.NoBody)
	if err != nil {
		return err
	}
	client := http.Client{Timeout: stepDownTimeout}
	response, err := client.Do(request)
	if err != nil {
		return fmt.Errorf("reach the node at --ops-addr: %w", err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, 4<<10))
	if err != nil {
		return err
	}
	answer := strings.TrimSpace(string(text))
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the node did not hand over its leadership: %s", answer)
	}
	return shell.Print(c, map[string]string{"leader": answer}, answer+" leads\n")
}
