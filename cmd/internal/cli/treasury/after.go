package treasury

import (
	"context"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/internal/quoted"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

// addDependencies adds the disbursements of --after to those of a proposal.
func addDependencies(c *cli.Context, b *fsm.DisbursementBody) error {
	if !shell.IsTyped(c, "after") { // a variable or a setting may be meant for another command
		return nil
	}
	return shell.Connected(func(ctx context.Context, c *cli.Context, node *client.Client) error {
		for _, typed := range c.StringSlice("after") {
			id, err := findDependency(ctx, c, node, typed)
			if err != nil {
				return fmt.Errorf("--after: %w", err)
			}
			if !slices.Contains(b.Deps, id) {
				b.Deps = append(b.Deps, id)
			}
		}
		return nil
	})(c)
}

// findDependency returns the whole ID of a disbursement that is final or can become so. The cluster also accepts an
// unknown ID, so a mistyped one would hold up the payment until it expires.
func findDependency(ctx context.Context, c *cli.Context, node *client.Client, typed string) (id [32]byte, err error) {
	whole, err := shell.WholeID(c, api.KindDisbursement, typed)
	if err != nil {
		return id, err
	}
	d, err := client.Read(ctx, node, api.GetDisbursement.Of(whole), nil)
	switch {
	case client.IsCode(err, string(fsm.NotFound)):
		return id, shell.WithAdvice(fmt.Errorf("no disbursement has the ID %s", whole), "Check the ID, or propose that payment first.")
	case err != nil:
		return id, err
	case d.Ended != nil && d.Status != treasury.Finalized.String():
		err := fmt.Errorf("%s (%.12s) ended without payment, so this one could never follow it", quoted.Text(d.Title), whole)
		return id, shell.WithAdvice(err, "Omit it, or use the ID of its replacement.")
	}
	return envelope.ParseIdentity(whole)
}
