package claim

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

func correctCommand() *cli.Command {
	return &cli.Command{
		Name: "correct", Usage: "claw back units of a claim that is released or paid", ArgsUsage: "FILE",
		Description: `FILE comes from "claim sheet". Lower Eligible to the units that count in the end. The company
owes their price, with the fee, and is paid nothing until later income or a repayment covers it.
That amount is available under the ceiling again. Each signer compares the rows with the cosigned receipts.

   tallyvault claim correct visits.xlsx --key ann.key --post \
      --note "second visit on 3 March"

For money that is still held, it prints the dispute instead. The exit status is 1 until that
is decided. Repeating a sheet claws back nothing more. It needs protocol version 3, and waits for the
admins' delay.` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(noteFlag("the company"), shell.RowsFlag(), importer.DecimalFlag()), Before: shell.Needs("genesis"),
		Action: connectedToAll(correct),
	}
}

func correct(r *run) error {
	sheet, a, err := r.readFilled(fund.CorrectionColumns)
	if err != nil {
		return err
	}
	if err := r.addPooledClaims(&a, sheet.Claims()); err != nil {
		return err
	}
	facts, err := r.correctionFacts(a)
	if err != nil {
		return err
	}
	plan := fund.Correct(a, sheet, r.c.String("note"), facts, r.mostRows())
	if err := r.show(plan.Findings, len(plan.Payloads)); err != nil {
		return err
	}
	if len(plan.Payloads)+len(plan.Left) == 0 {
		r.say("This sheet claws back nothing more, so there is nothing to sign. To correct a row, lower its Eligible.\n")
		return nil
	}
	err = signing.RunSeveral(r.c, "correct", len(plan.Payloads), func(i int, h fsm.ThresholdHeader) any {
		plan.Payloads[i].ThresholdHeader = h
		return plan.Payloads[i]
	})
	if len(plan.Left) == 0 {
		return err
	}
	rows := words.Each(plan.Left, func(advice string) words.Row { return words.Row{Steps: shell.StepsIn(advice)} })
	if shell.ListInPage(r.c, words.Rows{Title: "Not corrected", Open: true, List: rows}) {
		if err != nil {
			return err
		}
		return shell.ExitStatus(shell.ExitRefused)
	}
	left := "  " + strings.Join(plan.Left, "\n  ") // all of them, since each has a command of its own
	if err != nil {                                // its status and advice come first
		r.say("Not corrected:\n%s\n", left)
		return err
	}
	return fmt.Errorf("not corrected:\n%s", left)
}

// addPooledClaims adds the rows of the claims that may have paid the units which some claims left waiting above a ceiling,
// or that left units waiting too.
func (r *run) addPooledClaims(a *fund.Answers, names []claim.Name) error {
	for _, n := range names {
		if !slices.ContainsFunc(a.Rows[n], func(w api.ClaimRow) bool { return w.Cut.Units != "" }) {
			continue
		}
		claims, err := readAll(r, api.GetClaims, pairOf(n))
		if err != nil {
			return err
		}
		claims = slices.DeleteFunc(claims, func(other api.Claim) bool {
			return a.Rows[nameOf(other)] != nil || !slices.ContainsFunc(other.Results, hasWaitingUnits)
		})
		rows, err := r.rows(words.Each(claims, nameOf))
		if err != nil {
			return err
		}
		maps.Copy(a.Rows, rows)
	}
	return nil
}

func hasWaitingUnits(r api.ClaimResults) bool { return r.Cut.Units != "" || r.Added.Units != "" }

// correctionFacts reads the agreements and the receipts of the claims whose rows are known. The numbers of the corrections
// come first: if another one takes effect meanwhile, the cluster refuses this one.
func (r *run) correctionFacts(a fund.Answers) (facts fund.CorrectionFacts, err error) {
	if facts.Agreements, err = readAll(r, api.GetAgreements, nil); err != nil {
		return facts, err
	}
	ctx, cancel := r.step()
	defer cancel()
	admins, err := review.ReadAdminRules(ctx, r.node)
	if err != nil {
		return facts, err
	}
	facts.Delayed = admins.DelayEpochs > 0
	for _, c := range review.Waiting(admins) {
		facts.Waiting = append(facts.Waiting, c)
	}
	lists, err := readEach(r, slices.Collect(maps.Keys(a.Rows)), func(n claim.Name) (map[api.Uint64]any, error) {
		own := map[api.Uint64]any{}
		if err := r.addReceipts(n, own); err != nil {
			return nil, fmt.Errorf("requesting the receipts of %s: %w", n, err)
		}
		return own, nil
	})
	if err != nil {
		return facts, err
	}
	byLeaf := map[api.Uint64]any{}
	for _, own := range lists {
		maps.Copy(byLeaf, own)
	}
	for _, leaf := range slices.Sorted(maps.Keys(byLeaf)) {
		facts.Receipts = append(facts.Receipts, byLeaf[leaf])
	}
	return facts, nil
}

// addReceipts adds the decoded receipts of a claim. The review verifies those that a command relies on.
func (r *run) addReceipts(n claim.Name, byLeaf map[api.Uint64]any) error {
	for query := (url.Values{}); ; {
		page, err := read(r, routeOf(api.GetClaimEvidence, n), query)
		if err != nil {
			return err
		}
		for _, leaf := range page.Bundle.Leaves {
			content, err := receipt.Parse([]byte(leaf.Text))
			if err != nil {
				return err
			}
			byLeaf[leaf.Leaf] = content.Body
		}
		if page.Next == "" || page.Next == query.Get("after") {
			return nil
		}
		query.Set("after", page.Next)
	}
}
