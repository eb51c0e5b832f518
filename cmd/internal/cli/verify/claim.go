package verify

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/userfiles"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimproof"
	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimreport"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// outcome is the beginning of the JSON output for the proof of a claim, and for a report.
type outcome struct {
	Verified bool   `json:"verified"`
	Error    string `json:"error,omitempty"`
	Rule     string `json:"rule"`
	Assumes  string `json:"assumes"`
}

func outcomeOf(basis *receipt.Verifier, verified bool) outcome {
	return outcome{Verified: verified, Rule: basis.Rule(), Assumes: basis.Assumes}
}

func printRefusal(c *cli.Context, basis *receipt.Verifier, err error) error {
	out := outcomeOf(basis, false)
	out.Error = err.Error()
	return printReport(c, out, c.Args().First()+": REFUSED: "+out.Error+"\n", basisWords(basis), true)
}

func moneyOf(basis *receipt.Verifier) phrase.Money {
	if basis.Genesis == nil {
		return phrase.Money{}
	}
	return basis.Genesis.Money().Phrase()
}

// claimReport is the JSON output for the proof of a claim.
type claimReport struct {
	outcome
	claimproof.Report
	Page string `json:"page,omitempty"` // a remark on its labels
}

func verifyClaim(c *cli.Context, basis *receipt.Verifier, file proofFile) error {
	r, err := claimproof.Verify(basis, file.proof)
	if err != nil {
		return printRefusal(c, basis, err)
	}
	out := claimReport{outcome: outcomeOf(basis, r.Unexplained == ""), Report: r}
	if out.Page, err = file.checkPage(basis, nil); err != nil {
		return printRefusal(c, basis, err)
	}
	lines := []string{c.Args().First() + ": verified"}
	if !out.Verified {
		lines[0] = c.Args().First() + ": INCOMPLETE"
	}
	lines = append(lines, r.CompletenessWords())
	lines = append(lines, r.Warnings...)
	if out.Page != "" {
		lines = append(lines, out.Page)
	}
	lines = append(lines, "", r.Words(words.Describer{Genesis: basis.Genesis, Now: time.Now()}, moneyOf(basis)))
	return printReport(c, out, strings.Join(lines, "\n"), basisWords(basis), !out.Verified)
}

// isReport reports whether a path is a folder that must be read as a report. Any other stands for its receipt files.
func isReport(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return false
	}
	names, _, _ := claimreport.Files(userfiles.Disk{}, path) // reading its receipts has the same error
	receipts, _ := filepath.Glob(filepath.Join(escapeGlob(path), "*"+proofSuffix))
	hasOwnName := func(name string) bool { return claimreport.ClaimOfFile(name) != "" }
	return len(receipts) == 0 && len(names) > 0 || slices.ContainsFunc(names, hasOwnName)
}

// folderReport is the JSON output for a report.
type folderReport struct {
	outcome
	claimreport.Folder
}

func verifyReport(c *cli.Context, basis *receipt.Verifier, dir string) error {
	folder, err := claimreport.VerifyFolder(c.Context, basis, dir)
	switch {
	case errors.Is(err, claimreport.ErrNoReport):
		return fmt.Errorf("there is no *%s file in %s, and no proof of a claim", proofSuffix, dir)
	case c.Context.Err() != nil:
		return c.Context.Err()
	case err != nil:
		return printRefusal(c, basis, err)
	}
	lines := []string{dir + ": verified"}
	if len(folder.Pages) == 0 {
		lines = append(lines, "The folder has no page of totals, so a proof may have been taken out of it.")
	}
	for _, name := range folder.Pages {
		lines = append(lines, "The tables in "+phrase.Escape(name)+" have the figures of the proofs.")
	}
	lines = append(lines, folder.Remarks...)
	if len(folder.Unchecked) > 0 {
		lines = append(lines, "Not checked, since they are no parts of a report: "+words.Line(strings.Join(folder.Unchecked, ", "))+".")
	}
	lines = append(lines, "", folder.Words(moneyOf(basis), shell.OutputWidth(c)))
	return printReport(c, folderReport{outcomeOf(basis, true), folder}, strings.Join(lines, "\n"), basisWords(basis), false)
}
