package shell

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// StaleFlag belongs to commands that only read the committee's state.
func StaleFlag() cli.Flag {
	return &cli.BoolFlag{Name: "stale", Usage: "without a quorum, show the last state that one node knows"}
}

// NoMajority is the condition of a committee that accepts no commands.
const NoMajority = "no_majority"

// outageAfter is how long the committee must have accepted nothing until a command no longer waits for
// it. Elections and restarts are over sooner.
const outageAfter = 10 * time.Second

// silentFor is how long a person waits for a node before she reads noNodeYet.
const silentFor = 2 * time.Second

const noNodeYet = "No node of this cluster responds. Trying until --timeout; Ctrl-C gives up.\n" +
	"If it is a sandbox, check that it runs and that this terminal has sourced its env file.\n" + words.NextVia + "\n"

// whenStuck returns a function for the time when no node can answer a read of a command; see
// [client.Config]. If the committee accepts nothing, it ends the command or accepts an old state.
func whenStuck(c *cli.Context, urls []string) func(context.Context) (stale bool, err error) {
	var once, waiting sync.Once
	began := time.Now()
	return func(ctx context.Context) (bool, error) {
		text, reached := outage(ctx, c, urls)
		if text == "" {
			if !reached && time.Since(began) >= silentFor && OnTerminal(c.App.ErrWriter) {
				waiting.Do(func() { PrintMessage(c, "%s", noNodeYet) })
			}
			return false, nil
		}
		if c.Bool("stale") {
			once.Do(func() { PrintMessage(c, "This is the last state that one node knows: %s.\n", text) })
			return true, nil
		}
		next := `"tallyvault status" shows which nodes are missing.`
		if HasFlag(c.Command, "stale") {
			next += " With --stale, this command shows the last state that one node knows."
		}
		if c.IsSet("api") {
			next += " The node in --api may be cut off from the others, so try without that flag."
		}
		return false, WithAdvice(fmt.Errorf("no node can serve this read now: %s, as far as one node knows", text), "%s", next)
	}
}

// outage says since when a node has reported that the committee, or the node itself, accepts nothing. It returns ""
// if none does, or not for long. reached reports whether any node responded.
func outage(ctx context.Context, c *cli.Context, urls []string) (text string, reached bool) {
	node, err := DialWith(c, client.Config{URLs: urls, NoRetry: true}, nil)
	if err != nil {
		return "", false // cannot happen: the command has dialled the same nodes
	}
	defer node.Close()
	seen, err := node.Conditions(ctx)
	if err != nil {
		return "", false
	}
	stopped := map[string]string{NoMajority: "the committee", api.NodeCutOff: words.Line(seen.Node)}
	for _, found := range seen.Conditions {
		if who := stopped[found.Condition]; who != "" && found.Since > 0 && seen.At-found.Since >= outageAfter.Milliseconds() {
			return who + " has accepted nothing since " + words.Time(found.Since-found.Since%1000), true
		}
	}
	return "", true
}
