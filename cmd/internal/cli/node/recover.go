package node

import (
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/base/files/publickey"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/market"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/serve"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/fsm/proof"
)

func RecoverCommand() *cli.Command {
	return &cli.Command{
		Name:  "recover",
		Usage: "recover on new nodes after losing most of the committee",
		Description: `New nodes continue the journal with all balances, meters, keys and the treasury. The old
operators authorize this with the recovery sheets of their nodes. Run the subcommands in the
order start, check, plan, sign and verify. Use retire for an old node that turns up later.
runbooks/recover-committee.md has the whole procedure.

   tallyvault recover start start --genesis genesis.json \
      --journal /srv/tallyvault-backup`,
		Subcommands: []*cli.Command{
			recoverStartCommand(), recoverCheckCommand(), recoverPlanCommand(), recoverSignCommand(), recoverVerifyCommand(), recoverRetireCommand(),
		},
	}
}

// ownGenesis ends the help for --genesis.
const ownGenesis = " of your own, never one that came with the start"

func startFlag() cli.Flag {
	return &cli.StringFlag{Name: "start", Usage: "directory `DIR` that \"recover start\" created"}
}

func recoverPlanCommand() *cli.Command {
	return &cli.Command{
		Name:  "plan",
		Usage: "write the file of a new era, for all to sign",
		Description: `The era file lists the new nodes and the journal position from which they continue. Every new
operator first runs "node init" with a new node name, and sends you node.json. Pass --seat for
each old node whose recovery sheet is available: a majority of the old committee must sign.

   tallyvault recover plan --start start \
      --node d.json --node e.json --node f.json \
      --seat node-a --seat node-b --reason "fire in the data centre" \
      --out era.json

An admin who has lost their key creates a new one with "tallyvault key new --genesis FILE".
Pass its public file with --admin.`,
		Flags: []cli.Flag{
			startFlag(), shell.GenesisFlag(ownGenesis),
			&cli.StringSliceFlag{Name: "node", Usage: "node `FILE` (node.json) of a new node, repeatable"},
			&cli.StringSliceFlag{Name: "seat", Usage: "`NAME` of an old node whose recovery sheet signs, repeatable"},
			&cli.StringFlag{Name: "reason", Usage: "what happened, as `TEXT`"},
			&cli.StringSliceFlag{Name: "admin", Usage: "public key `FILE` of an admin who has lost their old keys, repeatable"},
			&cli.UintFlag{Name: "faulty", Usage: "number of Byzantine nodes to tolerate (default: the maximum)"},
			shell.OutFlag("the unsigned era"), shell.TypedJSONFlag(),
		},
		Before: shell.Needs("start", "node", "reason"),
		Action: recoverPlan,
	}
}

func recoverPlan(c *cli.Context) error {
	start, err := openOwnStart(c)
	if err != nil {
		return err
	}
	machine, err := start.machine(c, start.genesis)
	if err != nil {
		return err
	}
	view := machine.View()
	steps, err := proof.ParseChain(start.Chain)
	if err != nil {
		return err
	}
	e, err := view.PlanEra(start.Checkpoint, steps)
	if err != nil {
		return err
	}
	e.CreatedAt, e.Reason = time.Now().UnixMilli(), c.String("reason")
	if err := addSigners(c, &e, view); err != nil {
		return err
	}
	signed, err := genesis.AssembleEra(rand.Reader, e)
	if err != nil {
		return err
	}
	shell.PrintMessage(c, "%s\nNext: every new operator and every owner of a recovery sheet runs tallyvault recover sign.\n", start.summary(signed))
	return writeDocument(c, signed.Envelope.JSON(), eraFileOf(c.String("out"), signed))
}

// addSigners adds the new nodes, the old seats and the new keys of admins.
func addSigners(c *cli.Context, e *genesis.Era, view *fsm.View) error {
	for _, path := range c.StringSlice("node") {
		n, err := nodedir.ReadNodeFile(path)
		if err != nil {
			return fmt.Errorf("reading a node file: %w", err)
		}
		e.Nodes = append(e.Nodes, n)
	}
	e.Faulty = genesis.DefaultFaulty(len(e.Nodes))
	if c.IsSet("faulty") {
		e.Faulty = market.ClampUint32(c.Uint("faulty"))
	}
	for _, name := range c.StringSlice("seat") {
		m, known := view.MemberNamed(name)
		if !known {
			return shell.Usage("--seat: the old committee had no node %q", name)
		}
		e.RecoverySigners = append(e.RecoverySigners, m.RecoverySigner())
	}
	if signers, needed := len(e.RecoverySigners), len(activeMembers(view))/2+1; signers > 0 && signers < needed {
		return shell.Usage("--seat: %d sheets are needed. With fewer, omit --seat: then everybody must add the era manually", needed)
	}
	for _, path := range c.StringSlice("admin") {
		f, err := publickey.ReadFile(path)
		if err != nil {
			return err
		}
		e.AdminKeys = append(e.AdminKeys, genesis.AdminKey{Principal: f.Principal, PublicKey: f.PublicKey, Proof: f.Proof, PaperKey: f.PaperKey})
	}
	return nil
}

// A startDir is a directory that recover start made.
type startDir struct {
	cluster.Start
	genesis *genesis.Signed // the operator's
	final   uint64          // size of its checkpoint
	finalAt int64           // the committee's time there, once the start was applied
	node    *nodedir.Dir    // the operator's new node, or nil

	secondHistory string // the records of the node in --old-node that the era discards
}

// openOwnStart opens the directory in --start, which must follow from the genesis in --genesis.
func openOwnStart(c *cli.Context) (*startDir, error) {
	if err := shell.RequireFlags(c, "genesis"); err != nil {
		return nil, err
	}
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return nil, err
	}
	start, final, err := serve.OpenStart(c.String("start"), g)
	if err != nil {
		return nil, err
	}
	return &startDir{Start: start, genesis: g, final: final}, nil
}

// summary describes an era, and how much of its start is proven. The start must have been applied.
func (s *startDir) summary(e *genesis.SignedEra) string {
	text := fmt.Sprintf("%s\nThe committee has cosigned the start up to %s.", e.Summary(), words.Time(s.finalAt))
	if e.Start.Size > s.final {
		text += fmt.Sprintf("\nThe last %s have no cosignatures. They rest on the word of the person who made the start from a node's log.\n"+
			"If the time above is not just before the accident, or the start is from a backup, do not sign.", phrase.Count(e.Start.Size-s.final, "record"))
	}
	return text + " All later records are lost, even final ones.\n"
}

func recoverVerifyCommand() *cli.Command {
	return &cli.Command{
		Name:      "verify",
		Usage:     "check that a new era can begin",
		ArgsUsage: "FILE",
		Description: `Checks all signatures, replays the journal in --start, and begins the era in memory, as a new
node would. It writes nothing. After "recover check", it needs no replay.

   tallyvault recover verify era.json --start start`,
		Flags:  []cli.Flag{startFlag(), shell.GenesisFlag(ownGenesis), shell.TypedJSONFlag()},
		Before: shell.Needs("start"),
		Action: recoverVerify,
	}
}

func recoverVerify(c *cli.Context) error {
	e, err := serve.ReadEra(c.Args().First())
	if err != nil {
		return err
	}
	shell.PrintMessage(c, "%s\n", e.Summary())
	if missing := e.MissingSigners(); len(missing) > 0 {
		return shell.WithAdvice(fmt.Errorf("the era cannot begin yet: %s must sign", strings.Join(missing, ", ")), "Each runs tallyvault recover sign.")
	}
	start, err := openOwnStart(c)
	if err != nil {
		return err
	}
	g, note := start.genesis, ""
	if len(e.RecoverySigners) == 0 {
		g, note = g.InEra(e), "No recovery sheet signs it, so everybody must add it manually: tallyvault genesis follow --era FILE\n"
	}
	machine, err := start.machine(c, g)
	if err != nil {
		return err
	}
	if _, err := machine.BeginEra(e); err != nil {
		return err
	}
	shell.PrintMessage(c, "%s", note)
	return shell.PrintProse(c, eraFileOf(c.Args().First(), e), "The era can begin: all signatures are valid, and the start leads to the stated root.\n")
}
