package oracle

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/files/keyfile"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

func oracleAttestCommand() *cli.Command {
	return &cli.Command{
		Name:  "attest",
		Usage: "review readings and vote on them by hand",
		Description: `Shows the open readings from --from to --to, asks you, and sends one vote. It accepts
all of them except those named by --reject. The vote contains a hash of the readings
shown, so it cannot count for others.

   tallyvault oracle attest --market energy --from 7 --to 12 --reject 9 \
      --key oracle-a.key --genesis genesis.json

Registers are cumulative, so a rejected jump comes back with the next reading. Accept that
one and exclude the jump: --exclude states all units on the meter's register that do not
count, those of earlier votes included, and why: rate, step, night or dark. They are never
paid if enough oracles agree.

   tallyvault oracle attest --market energy --from 10 --to 10 --exclude 10:18.5:step \
      --key oracle-a.key --genesis genesis.json`,
		Flags: append([]cli.Flag{
			shell.MarketFlag(),
			&cli.Uint64Flag{Name: "from", Usage: "`NUMBER` of the first reading"},
			&cli.Uint64Flag{Name: "to", Usage: "`NUMBER` of the last reading"},
			&cli.Uint64SliceFlag{Name: "reject", Usage: "`NUMBER` of a reading to reject, repeatable"},
			&cli.StringSliceFlag{Name: "exclude", Usage: "`NUMBER:TOTAL:REASON` of an accepted reading whose register has units that do not count, repeatable"},
			&cli.StringFlag{Name: "lane", Value: "15", Usage: "sequence of nonces to use; an agent with the same key uses lanes from 0 up"},
			shell.KeyFlag("the oracle"), shell.YesFlag(), signing.ValidForFlag(), shell.JSONFlag(), signing.WaitFinalFlag(),
		}, shell.ClusterFlags()...),
		Before: shell.Needs("from", "to", "key", "genesis"),
		Action: oracleAttest,
	}
}

func oracleAttest(c *cli.Context) error {
	first, last := c.Uint64("from"), c.Uint64("to")
	if first < 1 || last < first {
		return shell.Usage("--from %d --to %d: readings are numbered from 1, and the range must not be empty", first, last)
	}
	key, err := shell.SigningKey(c)
	if err != nil {
		return err
	}
	ctx, node, done, err := shell.Connect(c)
	if err != nil {
		return err
	}
	defer done()
	list, err := liveReadings(ctx, node, c.String("market"), first, last)
	if err != nil {
		return err
	}
	b, err := attestation(c.String("market"), list, c.Uint64Slice("reject"))
	if err != nil {
		return err
	}
	meters, err := metersOfReadings(ctx, node, list)
	if err != nil {
		return err
	}
	if b.Exclusions, err = exclusions(c.StringSlice("exclude"), b, list, meters); err != nil {
		return err
	}
	shell.PrintMessage(c, "%s\n", readingTable(list, meters))
	e, err := confirmAttestation(ctx, c, node, key, b)
	if err != nil {
		return err
	}
	_, status, err := signing.SendNumbered(ctx, c, node, e, key)
	return shell.StatusOr(status, err)
}

// attestation builds the votes on open readings, with one range for each run of
// consecutive numbers.
func attestation(market string, list []api.Reading, rejects []uint64) (fsm.Attest, error) {
	b := fsm.Attest{Market: market, Rejects: slices.Sorted(slices.Values(rejects))}
	if len(list) == 0 {
		return b, fmt.Errorf("none of these readings of market %s is open", market)
	}
	shown := map[uint64]bool{}
	digest := sha256.New()
	for i, r := range list {
		id, err := envelope.ParseIdentity(r.Identity)
		if err != nil {
			return b, fmt.Errorf("the node's answer for reading %d: %w", r.Number, err)
		}
		n := uint64(r.Number)
		shown[n] = true
		if i == 0 || n != b.Ranges[len(b.Ranges)-1].To+1 {
			b.Ranges = append(b.Ranges, fsm.AttestedRange{From: n})
			digest.Reset()
		}
		digest.Write(id[:])
		run := &b.Ranges[len(b.Ranges)-1]
		run.To, run.Hash = n, [32]byte(digest.Sum(nil))
	}
	for _, n := range b.Rejects {
		if !shown[n] {
			return b, shell.Usage("--reject %d: this reading is not open, or not in the range", n)
		}
	}
	return b, nil
}

// confirmAttestation shows the votes and returns the unsigned command that casts them.
func confirmAttestation(ctx context.Context, c *cli.Context, node *client.Client, key keyfile.Key, b fsm.Attest) (envelope.Envelope, error) {
	signer := envelope.KeyID(key.ID())
	nonce, err := node.NextNonce(ctx, signer, c.String("lane"))
	if err != nil {
		return envelope.Envelope{}, fmt.Errorf("requesting the next nonce of lane %s: %w", c.String("lane"), err)
	}
	p, err := signing.HeadersFor(c)
	if err != nil {
		return envelope.Envelope{}, err
	}
	b.Header = p.Single(c.String("lane"), nonce, &signer)
	e, err := signing.Unsigned("attest", b)
	if err != nil {
		return e, err
	}
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return e, err
	}
	said, err := shell.Describer(c, g).Command(e)
	if err != nil {
		return e, err
	}
	shell.PrintMessage(c, "%s", said)
	return e, shell.Confirm(c, "Sign and send this?")
}
