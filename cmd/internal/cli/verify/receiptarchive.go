package verify

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/operator/migrate"
	"github.com/tallyvault/tallyvault/internal/e62c18a4"
)

// getArchived writes a receipt from the journal of a migrated cluster.
func getArchived(c *cli.Context) error {
	if c.Bool("walk") || c.IsSet("dispute") || c.IsSet("command") {
		return shell.Usage("release %s had no walks, no disputes and no --command: with --archive, pass a leaf, --reading, --settlement or --withdrawal", e62c18a4.Number)
	}
	archive, err := migrate.OpenArchive(c.String("archive"))
	if err != nil {
		return fmt.Errorf("opening the archive: %w", err)
	}
	defer archive.Close()
	leaf, err := archivedLeaf(c, archive)
	if err != nil {
		return err
	}
	file, p, err := archive.Receipt(leaf)
	if err != nil {
		return fmt.Errorf("reading the receipt at leaf %d: %w", leaf, err)
	}
	shell.PrintMessage(c, "Verified: leaf %d of the cluster %+q, cosigned by %s.\n", leaf, archive.Genesis.Name, strings.Join(p.Cosigners, ", "))
	return download{Leaf: &leaf, Verified: true}.write(c, file)
}

// archivedLeaf is [leafOf] for an archive.
func archivedLeaf(c *cli.Context, archive *migrate.Archive) (uint64, error) {
	if c.NArg() == 1 {
		return typedLeaf(c)
	}
	// Numbers begin with 1, so a flag that is not set matches nothing.
	market, reading, settlement, name := c.String("market"), c.Uint64("reading"), c.Uint64("settlement"), c.String("withdrawal")
	withdrawals := map[string]bool{}
	leaf, found, err := archive.Find(func(receipt any) bool {
		switch r := receipt.(type) {
		case *e62c18a4.ReadingReceipt:
			return r.Market == market && r.Number == reading
		case *e62c18a4.SettlementReceipt:
			return r.Market == market && (r.Settlement == settlement || r.Readings.From == reading) // it covers one reading
		case *e62c18a4.ReleaseReceipt:
			return r.Market == market && r.Settlement == settlement
		case *e62c18a4.WithdrawalReceipt:
			id := r.Withdrawal.String()
			if name != "" && (strings.HasPrefix(id, name) || strings.EqualFold(r.Reference, name)) {
				withdrawals[id] = true
			}
			return withdrawals[id]
		}
		return false
	})
	switch {
	case err == nil && !found:
		err = shell.WithAdvice(fmt.Errorf("the archive of %+q has no such receipt", archive.Genesis.Name), "Check the number, and --market.")
	case len(withdrawals) > 1:
		err = shell.Usage("--withdrawal %q fits %d withdrawals: pass more digits of its ID", name, len(withdrawals))
	}
	return leaf, err
}
