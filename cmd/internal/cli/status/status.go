// Package status has the commands that observe a cluster: status, watch, explain and readiness.
package status

import (
	"errors"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
)

func Command() *cli.Command {
	return &cli.Command{
		Name:  "status",
		Usage: "show the state of all nodes on one screen",
		Description: `Queries every current node. Conditions that need attention come first, each with its start
time, who can act and the next command. The screen then shows whether the cluster accepts
commands (commits), whether their outcomes are cosigned (finalises), and the lag, clock, disk
and version of each node. A joining node is shown with its progress, as the members report it.
Until the latest protocol version is active, it also lists the safeguards that are off; in a
pipe, on standard error.

--watch refreshes the screen until you press Ctrl-C. --digests also compares the state of the
nodes, which must be identical after the same log entry.

   tallyvault status --key auditor.key --genesis genesis.json
   tallyvault status --watch --key auditor.key --genesis genesis.json
   tallyvault status --digests --key auditor.key --genesis genesis.json \
      --api https://a.example:8443 --api https://b.example:8443

Once one node has responded, the others get 5 s more, or a twelfth of a longer --timeout. If a
node responds to some reads and fails another, that is shown as the condition not_read.

It exits with status 1 if no node responds, if such a read fails, or if --digests cannot confirm
that all nodes have the same state.`,
		Flags: append([]cli.Flag{
			shell.ReaderKeyFlag(), shell.JSONFlag(),
			&cli.BoolFlag{Name: "digests", Usage: "compare the states of the nodes"},
			&cli.BoolFlag{Name: "watch", Usage: "repeat until interrupted"},
			&cli.DurationFlag{Name: "every", Value: 2 * time.Second, Usage: "interval of --watch"},
		}, shell.ClusterFlags()...),
		Action: status,
	}
}

// clusterStatus is the output of status. DigestsEqual is absent if the states could not be
// compared after the same log entry.
type clusterStatus struct {
	committeeStatus
	Nodes            []*nodeStatus `json:"nodes"`
	ToSign           *int          `json:"to_sign"`                      // commands that wait for the signature of the key's owner; null if unknown
	ToSignIncomplete bool          `json:"to_sign_incomplete,omitempty"` // more may wait at a node whose inbox was not read
	DigestsEqual     *bool         `json:"digests_equal,omitempty"`

	SafeguardsOff []missingSafeguard `json:"safeguards_off,omitempty"`

	approvals []approval
	ownLines  []string // about those that wait for the key's owner
}

// clusterOf combines the answers of a poll.
func clusterOf(nodes []*nodeStatus, withInbox bool) clusterStatus {
	out := clusterStatus{Nodes: nodes, committeeStatus: committeeOf(nodes), approvals: approvalsIn(nodes)}
	out.SafeguardsOff = missingSafeguards(out.newest)
	allRead := out.Answering > 0 && len(knowing(nodes, readInbox)) == out.Answering
	if own := len(out.own()); own > 0 || allRead || !withInbox {
		out.ToSign = &own
	}
	out.ToSignIncomplete = withInbox && len(knowing(nodes, readInbox)) < len(nodes)
	return out
}

func status(c *cli.Context) error {
	if c.Duration("every") < 100*time.Millisecond {
		return shell.Usage("--every %s is too often: the minimum is 100ms", c.Duration("every"))
	}
	poller, err := newPoller(c)
	if err != nil {
		return err
	}
	completed := func(out clusterStatus) clusterStatus {
		if c.Bool("digests") {
			out = poller.withDigests(c.Context)
		}
		out.ownLines = out.describeOwn(c)
		return out
	}
	if c.Bool("watch") {
		return poller.repeat(c.Context, c.Duration("every"), func(out clusterStatus, first bool) error {
			if out = completed(out); c.Context.Err() != nil {
				return nil //nolint:nilerr // An interruption is no error.
			}
			return poller.draw(out, first)
		})
	}
	out := completed(poller.poll(c.Context))
	if r := refusalOf(poller.nodes); r != nil && out.Answering == 0 && !c.Bool("json") {
		return r
	}
	width := shell.OutputWidth(c)
	if width == terminal.None && !c.Bool("json") { // the screen in a pipe keeps its released lines
		shell.PrintMessage(c, "%s", out.safeguardsText())
	}
	if err := shell.PrintProse(c, out, out.screen(time.Now(), width)); err != nil {
		return err
	}
	return out.failure(c.Bool("digests"))
}

// failure returns the error for the exit status, or nil.
func (s clusterStatus) failure(withDigests bool) error {
	switch {
	case s.DigestsEqual != nil && !*s.DigestsEqual:
		return errors.New("the states of the nodes differ after the same log entry: one of them must be rebuilt from its peers")
	case s.Answering == 0, len(gapsOf(s.Nodes)) > 0, withDigests && s.DigestsEqual == nil:
		return shell.ExitStatus(shell.ExitRefused)
	}
	return nil
}

func eraNumber(era string) string {
	number, _, _ := strings.Cut(era, "-")
	return number
}
