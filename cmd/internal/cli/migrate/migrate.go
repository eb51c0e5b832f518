// Package migrate has the noun migrate, which continues a cluster of release e62c18a4 in a new one.
package migrate

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/nodedir"
	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/committee"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/migrate"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

func Command() *cli.Command {
	return &cli.Command{
		Name:  "migrate",
		Usage: "migrate a v0.1.0 cluster to a new cluster",
		Description: `This release cannot run the nodes of release v0.1.0. A migration bootstraps a new cluster with
the same people, keys, markets, meters, registers and balances, and keeps the old journal as an
archive. It never changes the old directories. You can interrupt and repeat each step.
docs/releases/migrate.md has the whole procedure.

While the old nodes run the old release, and their gateways are stopped:

   tallyvault migrate read migration --old-genesis old/genesis.json \
      --key ann.key

Stop the old nodes. Each operator creates a new node (tallyvault node init). Then:

   tallyvault migrate genesis migration --old-node old/a \
      --node a/node.json --node b/node.json --node c/node.json
   tallyvault genesis sign migration/genesis.json --dir a
   tallyvault serve --dir a --genesis migration/genesis.json

Admins, providers and oracles each sign their part, and an admin or auditor compares the totals:

   tallyvault migrate apply migration --key ann.key --wait
   tallyvault migrate check migration --key ann.key

The receipts of the old cluster stay in the archive:

   tallyvault receipt get --archive migration --settlement 12 \
      --out r.tlog-proof`,
		Subcommands: []*cli.Command{migrateReadCommand(), migrateProveCommand(), migrateGenesisCommand(), migrateApplyCommand(), migrateCheckCommand()},
	}
}

// migrationFlags are shell.ClusterFlags without the genesis, which a migration has in its directory.
func migrationFlags(own ...cli.Flag) []cli.Flag {
	for _, f := range shell.ClusterFlags() {
		if f.Names()[0] != "genesis" {
			own = append(own, f)
		}
	}
	return own
}

func accessOf(c *cli.Context) migrate.Access {
	return migrate.Access{URLs: c.StringSlice("api"), Timeout: c.Duration("timeout")}
}

func migrateReadCommand() *cli.Command {
	return &cli.Command{
		Name: "read", Usage: "save the state and the journal of the running old cluster", ArgsUsage: "DIR",
		Description: `Lists the readings, settlements, payments and withdrawals that are still open in the old
cluster, and exits with status 1 until all are closed. Then it copies the journal into DIR,
recomputes every balance and register from the cosigned receipts, and saves the state. It
lists the keys that need a new proof of possession. Admins who read the same idle cluster get
the same migration ID.

   tallyvault migrate read migration --old-genesis old/genesis.json \
      --key ann.key`,
		Flags:  migrationFlags(&cli.StringFlag{Name: "old-genesis", Usage: "genesis `FILE` of the old cluster"}, shell.KeyFlag("anybody in the old cluster"), shell.JSONFlag()),
		Before: shell.Needs("old-genesis", "key"),
		Action: migrateRead,
	}
}

// readMigration is the output of migrate read.
type readMigration struct {
	Migration string         `json:"migration,omitempty"` // absent while something is open
	Open      []migrate.Item `json:"open"`
	// The keys that need a new proof.
	BeforeGenesis []string `json:"proof_before_genesis"`
	Later         []string `json:"proof_later"`
}

func migrateRead(c *cli.Context) error {
	old, err := migrate.ReadOldGenesis(c.String("old-genesis"))
	if err != nil {
		return fmt.Errorf("reading the old genesis: %w", err)
	}
	key, err := shell.ReadKey(c, c.String("key"))
	if err != nil {
		return err
	}
	bar := shell.NewProgress(c)
	d, open, err := migrate.Read(c.Context, c.Args().First(), migrate.Source{Access: accessOf(c), Genesis: old, Key: key.Signer, Progress: bar.Show})
	if bar.End(); err != nil {
		return err
	}
	_, awaited, later, err := d.Founders()
	if err != nil {
		return err
	}
	out := readMigration{Open: append([]migrate.Item{}, open...), BeforeGenesis: keyNames(awaited), Later: keyNames(later)}
	text := section("Open in the old cluster", words.Each(open, itemLine))
	if len(open) == 0 {
		out.Migration, text = d.ID(), migrationWords(d, shell.OutputWidth(c))
	}
	text += section("A new proof is needed before the genesis (tallyvault migrate prove)", out.BeforeGenesis) +
		section("A new proof is needed, before the genesis or after it (tallyvault migrate prove)", out.Later)
	if err := printResult(c, out, text); err != nil {
		return err
	}
	if len(open) > 0 {
		return shell.WithAdvice(fmt.Errorf("nothing was saved: %s in the old cluster must end first", phrase.Count(uint64(len(open)), "thing")), "Close them with the old release, and run this again.")
	}
	shell.PrintMessage(c, "\nNext: stop the old nodes permanently, create the new ones with tallyvault node init, and run tallyvault migrate genesis.\n")
	return nil
}

func printResult(c *cli.Context, result any, text string) error {
	return shell.PrintProse(c, result, strings.TrimPrefix(text, "\n"))
}

func keyNames(keys []migrate.Key) []string {
	names := []string{}
	for _, k := range keys {
		names = append(names, k.String())
	}
	return names
}

func itemLine(item migrate.Item) string { return item.Kind + " " + item.Name + ": " + item.Next }

// section returns a list under its title, or "" if it is empty.
func section(title string, lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	text := "\n" + title + ":\n"
	for _, line := range lines {
		text += "  " + words.Line(line) + "\n"
	}
	return text
}

func migrationWords(d *migrate.Dir, width terminal.Width) string {
	s, count := &d.State, func(n int, noun string) string { return phrase.Count(uint64(n), noun) }
	balances := words.Table{Header: []string{"  account", "minor units"}, Right: []int{1}}
	for _, b := range s.Balances {
		balances.Rows = append(balances.Rows, []string{"  " + b.Account, phrase.Group(b.Amount.String())})
	}
	balances.Rows = append(balances.Rows, []string{"  in all", phrase.Group(s.Total().String())})
	return fmt.Sprintf("Migration %s of the cluster %+q: %s, %s, %s and %s.\nIts cosigned receipts lead to the same registers and balances:\n%s%s",
		d.ID(), d.Old.Name, count(len(s.Keys), "key"), count(len(s.Markets), "market"), count(len(s.Meters), "meter"),
		count(len(d.References.Transfers), "bank transfer"), balances.Fit(width), section("Notes", s.Notes))
}

// writtenProof is the JSON output of migrate prove.
type writtenProof struct {
	Migration  string `json:"migration"`
	File       string `json:"file"`
	ForGenesis bool   `json:"for_genesis"` // otherwise it is for the new cluster
}

func migrateProveCommand() *cli.Command {
	return &cli.Command{
		Name: "prove", Usage: "prove possession of your key for the new cluster", ArgsUsage: "DIR",
		Description: `You keep your key. But unless the old genesis lists it, its proof of possession is valid only
for the old cluster. This command writes a new proof into DIR/proofs: for the genesis if DIR has
none yet, and otherwise for the new cluster. It reports who needs the file in their own
DIR/proofs. The file is not secret.

   tallyvault migrate prove migration --key sunny.key`,
		Flags:  []cli.Flag{shell.KeyFlag("a principal of the old cluster"), shell.PassphraseFlag(), shell.TypedJSONFlag()},
		Before: shell.Needs("key"),
		Action: func(c *cli.Context) error {
			d, err := migrate.Open(c.Args().First())
			if err != nil {
				return err
			}
			var cluster [16]byte
			next := "This proof is for the genesis. Send it to the operator who runs tallyvault migrate genesis, before they run it."
			if g, err := d.NewGenesis(); err == nil {
				cluster, next = g.Cluster, "This proof is for the new cluster. Send it to all admins."
			} else if !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			key, err := shell.ReadKey(c, c.String("key"))
			if err != nil {
				return err
			}
			path, err := d.Prove(key.Signer, cluster)
			if err != nil {
				return fmt.Errorf("%s: %w", c.String("key"), err)
			}
			shell.PrintMessage(c, "%s It belongs in the directory %s.\n", next, migrate.ProofsName)
			return shell.Print(c, writtenProof{Migration: d.ID(), File: path, ForGenesis: cluster == [16]byte{}}, path+"\n")
		},
	}
}

func migrateGenesisCommand() *cli.Command {
	return &cli.Command{
		Name: "genesis", Usage: "create the genesis of the new cluster", ArgsUsage: "DIR",
		Description: `Writes DIR/genesis.json, with the markets, windows, houses and admin threshold of the old
cluster, and every principal that has a proof. It first verifies the archive, checks that no old
node responds, and checks that the node in --old-node has decided nothing since "migrate read".
The genesis defines no asset, so amounts stay in minor units until the admins run
"tallyvault asset set".

   tallyvault migrate genesis migration --old-node old/a \
      --node a/node.json --node b/node.json --node c/node.json`,
		Flags: []cli.Flag{
			oldNodeFlag(),
			&cli.StringSliceFlag{Name: "node", Usage: "`FILE` (node.json) of a new node, repeatable"},
			&cli.UintFlag{Name: "faulty", Usage: "number of Byzantine nodes to tolerate (default: as in the old cluster, if there are as many nodes)"},
			&cli.BoolFlag{Name: "public-records", Usage: "let anybody read all records without a key, permanently"},
			&cli.StringSliceFlag{Name: "without", Usage: "`NAME` of an admin or oracle to omit from the genesis, repeatable"},
			shell.TypedJSONFlag(),
		},
		Before: shell.Needs("old-node", "node"),
		Action: migrateGenesis,
	}
}

const CheckOwnOldNode = "Before signing the genesis, each operator of an old node runs: tallyvault migrate check DIR --old-node DIR"

func oldNodeFlag() cli.Flag {
	return &cli.StringFlag{Name: "old-node", Usage: "`DIR` of a stopped old node, which is only read"}
}

// checkOldCluster checks that the old cluster has ended, and that its archive is whole.
func checkOldCluster(c *cli.Context, d *migrate.Dir) error {
	if err := d.CheckSilent(c.Context); err != nil {
		return err
	}
	bar := shell.NewProgress(c)
	err := d.CheckArchive(bar.Show)
	if bar.End(); err != nil {
		return err
	}
	if !c.IsSet("old-node") {
		return nil
	}
	if err := d.CheckStopped(c.String("old-node")); err != nil {
		return err
	}
	shell.PrintMessage(c, "The old node in %s is stopped, and has decided nothing since it was read.\nThe other old nodes may have continued without it. %s\n", c.String("old-node"), CheckOwnOldNode)
	return nil
}

// writtenGenesis is the JSON output of migrate genesis.
type writtenGenesis struct {
	Migration    string   `json:"migration"`
	File         string   `json:"file"`
	Cluster      string   `json:"cluster"`
	Hash         string   `json:"hash"`
	ShortHash    string   `json:"short_hash"`
	NotInGenesis []string `json:"not_in_genesis"` // keys that still need a proof
}

func migrateGenesis(c *cli.Context) error {
	d, err := migrate.Open(c.Args().First())
	if err != nil {
		return err
	}
	if err := checkOldCluster(c, d); err != nil {
		return err
	}
	choices := migrate.Choices{Faulty: committee.Faulty(c), PublicRecords: c.Bool("public-records"), Without: c.StringSlice("without")}
	for _, path := range c.StringSlice("node") {
		n, err := nodedir.ReadNodeFile(path)
		if err != nil {
			return shell.WithAdvice(fmt.Errorf("reading a node file: %w", err), "The new cluster needs new nodes, in new directories: tallyvault node init --help")
		}
		choices.Nodes = append(choices.Nodes, n)
	}
	g, err := d.Genesis(choices, time.Now())
	if err != nil {
		return err
	}
	path := filepath.Join(d.Path, migrate.GenesisName)
	_, awaited, later, err := d.Founders()
	if err != nil {
		return err
	}
	result := writtenGenesis{
		Migration: d.ID(), File: path, Cluster: g.ClusterID(), Hash: hex.EncodeToString(g.Hash[:]), ShortHash: g.ShortHash(),
		NotInGenesis: keyNames(append(awaited, later...)),
	}
	shell.PrintMessage(c, "\n%s%s\nNext: the file goes to every operator, who runs tallyvault genesis sign %s --dir DIR. When all have signed, they start their nodes.\n",
		g.Summary(), section("Not in the genesis; their owners create a proof for the new cluster with tallyvault migrate apply", result.NotInGenesis), phrase.Quote(path))
	return shell.Print(c, result, path+"\n")
}
