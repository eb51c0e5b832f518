package migrate

import (
	"crypto"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/migrate"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

func migrateApplyCommand() *cli.Command {
	return &cli.Command{
		Name: "apply", Usage: "sign your part of the migration", ArgsUsage: "DIR",
		Description: `Everybody runs this with their own key and a copy of DIR. It shows what it would sign, and asks
for confirmation.

Admins register people and meters, and deposit the old balances; the nodes collect their
signatures. Providers submit the register up to which each meter was paid, as its first
reading. Oracles accept exactly these readings, before they expire.

For a key that the new cluster lacks, it writes the proof that the admins need. Start gateways
only when the migration is complete, because a meter's first reading is never paid.

It exits with status 0 when your part is complete; for an admin, that is the whole migration.
Otherwise it exits with status 1 and reports who must act. With --wait it keeps running, and
signs as the others make progress.

   tallyvault migrate apply migration --key ann.key --wait`,
		Flags: migrationFlags(signing.KeysFlag("somebody who signs now"), shell.YesFlag(), shell.JSONFlag(),
			&cli.BoolFlag{Name: "wait", Usage: "keep running until the others have done their part"}),
		Before: shell.Needs("key"),
		Action: migrateApply,
	}
}

// openRun prepares the work of some keys in the new cluster.
func openRun(c *cli.Context, d *migrate.Dir, paths []string) (*migrate.Run, error) {
	g, err := d.NewGenesis()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, shell.WithAdvice(err, "Create it with tallyvault migrate genesis, or copy the signed one there.")
	}
	if err != nil {
		return nil, err
	}
	if err := g.CheckSigned(); err != nil {
		return nil, shell.WithAdvice(err, "Put the genesis that all operators have signed into %s.", d.Path)
	}
	var keys []crypto.Signer
	for _, path := range paths {
		key, err := shell.ReadKey(c, path)
		if err != nil {
			return nil, err
		}
		keys = append(keys, key.Signer)
	}
	return d.NewRun(g, accessOf(c), keys)
}

func migrateApply(c *cli.Context) error {
	d, err := migrate.Open(c.Args().First())
	if err != nil {
		return err
	}
	if err := d.CheckSilent(c.Context); err != nil {
		return err
	}
	run, err := openRun(c, d, c.StringSlice("key"))
	if err != nil {
		return err
	}
	defer run.Close()
	run.Confirm = func(lines []string) error {
		shell.PrintMessage(c, "%s", section("To sign for the migration "+d.ID()+", with amounts in minor units", lines))
		return shell.Confirm(c, "Sign this?")
	}
	var wait func(migrate.Report)
	var shown []migrate.Item
	if c.Bool("wait") {
		wait = func(r migrate.Report) {
			if !slices.Equal(shown, r.Waiting) {
				shown = r.Waiting
				shell.PrintMessage(c, "Waiting for %s, first for the %s.\n", phrase.Count(uint64(len(shown)), "thing"), itemLine(shown[0]))
			}
		}
	}
	report, err := run.Apply(c.Context, wait)
	if err != nil {
		return err
	}
	shell.PrintMessage(c, "\n")
	return printMigration(c, report)
}

func migrateCheckCommand() *cli.Command {
	return &cli.Command{
		Name: "check", Usage: "compare the new cluster with the old one", ArgsUsage: "DIR",
		Description: `Compares every old balance with the deposit that carried it, and every meter's first register with
the one up to which it was paid. It verifies the archive, and signs nothing. The exit status is 0
only if all agree. That stays true when the new cluster is in use.

   tallyvault migrate check migration --key ann.key

With --old-node, an operator checks that their old node is stopped and has decided nothing since the
state was read. That needs neither a key nor the new cluster.

   tallyvault migrate check migration --old-node old/b`,
		Flags:  migrationFlags(shell.KeyFlag("an admin or an auditor"), oldNodeFlag(), shell.JSONFlag()),
		Before: shell.NeedsAnd(checkKeyOrNode),
		Action: migrateCheck,
	}
}

func checkKeyOrNode(c *cli.Context) error {
	if !c.IsSet("key") && !c.IsSet("old-node") {
		return shell.Usage("pass --key or --old-node")
	}
	return nil
}

func migrateCheck(c *cli.Context) error {
	d, err := migrate.Open(c.Args().First())
	if err != nil {
		return err
	}
	if err := checkOldCluster(c, d); err != nil {
		return err
	}
	if !c.IsSet("key") {
		return printResult(c, map[string]string{"migration": d.ID()}, migrationWords(d, shell.OutputWidth(c)))
	}
	run, err := openRun(c, d, []string{c.String("key")})
	if err != nil {
		return err
	}
	defer run.Close()
	report, err := run.Check(c.Context)
	if err != nil {
		return err
	}
	return printMigration(c, report)
}

// waitingLines names the first few items of each kind, and counts the others.
func waitingLines(items []migrate.Item) []string {
	const shown = 10
	var first []migrate.Item
	counts := map[string]int{}
	for _, item := range items {
		if counts[item.Kind]++; counts[item.Kind] <= shown {
			first = append(first, item)
		}
	}
	lines := words.Each(first, itemLine)
	if more := len(items) - len(first); more > 0 {
		lines = append(lines, fmt.Sprintf("and %s more of these kinds; --json lists all", phrase.Number(uint64(more))))
	}
	return lines
}

// printMigration prints a report, and returns an error unless it is complete.
func printMigration(c *cli.Context, r migrate.Report) error {
	text := "Migration " + r.Migration + ".\n"
	if r.Meters > 0 {
		text += fmt.Sprintf("%d of %s can go on from where the old cluster stopped.\n", r.CarriedMeters, phrase.Count(uint64(r.Meters), "meter"))
	}
	if r.Whole {
		balances := words.Table{Header: []string{"  minor units", "old cluster", "carried", "now"}, Right: []int{1, 2, 3}}
		for _, a := range r.Accounts {
			balances.Rows = append(balances.Rows, []string{"  " + a.Account, phrase.Group(a.Old), phrase.Group(a.Carried), phrase.Group(a.Now)})
		}
		balances.Rows = append(balances.Rows, []string{"  in all", phrase.Group(r.OldTotal), phrase.Group(r.CarriedTotal), ""})
		text += balances.Fit(shell.OutputWidth(c))
	}
	text += section("Waiting", waitingLines(r.Waiting)) + section("WRONG", r.Problems) +
		section("Keys that are not carried without a new proof (tallyvault migrate prove)", r.Unproven) + section("Notes", r.Notes)
	switch {
	case r.Complete && r.Whole:
		text += "\nThe migration is complete: all balances and registers agree. Gateways and oracle agents can start with the new genesis.\n"
	case r.Complete:
		text += "\nYour part is complete. The admins see whether all is: tallyvault migrate check DIR --key FILE\n"
	}
	if err := printResult(c, r, text); err != nil || r.Complete {
		return err
	}
	if len(r.Waiting) == 0 {
		return shell.WithAdvice(errors.New("the new cluster differs from the old one"), "Nothing is left to sign, and gateways can start. Correct the differences above manually; this check continues to report them.")
	}
	return shell.WithAdvice(errors.New("the migration is not complete"), "Start no gateway yet. When the others have acted, repeat tallyvault migrate apply.")
}
