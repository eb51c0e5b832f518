package claim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

func signCommand() *cli.Command {
	return &cli.Command{
		Name: "sign", Usage: "sign the verifier's verdicts in a sheet", ArgsUsage: "FILE",
		Description: `FILE comes from "claim sheet". To strike units out, lower Eligible and enter a Reason:
` + fund.Reasons + `.
Eligible is a number, a percentage of Claimed, or a tick for all. Further decimals are rounded down.
The reason resubmit rejects the row instead, so that the company sends it again.
The sheet is checked against the company's signed readings. A verdict is final, and months are
signed in order. A row that is returned gets no vote: the others are signed, and the command fails.

The column Visit of a drawn row takes pass, or a reason. That strikes the whole row out, unless you
lower Eligible. --deduct takes the failed share of the drawn units off the market's other rows,
rounded down. Houses are struck whole, in the order of the draw. Units that the company withdrew
from a drawn row count as failed.

   tallyvault claim sign check.xlsx --key vera.key
   tallyvault claim sign check.xlsx --deduct --check --key vera.key`,
		Flags: signerFlags("the verifier", importer.DecimalFlag(),
			&cli.BoolFlag{Name: "deduct", Usage: "take the share that failed the visits off the rows that were not drawn"},
			sampleFlag("--deduct uses it (default: the samples that this computer keeps)")),
		Before: shell.Needs("key", "genesis"),
		Action: connectedToAll(sign),
	}
}

func approveCommand() *cli.Command {
	return &cli.Command{
		Name: "approve", Usage: "repeat the verifier's verdicts as a second oracle", ArgsUsage: "[CLAIM...]",
		Description: `If the fund has an oracle key of its own, no claim counts before both have signed. This signs the
verdicts of the verifier. To strike out more, write the sheet, which has them, and use "claim sign".

   tallyvault claim approve --month 2026-11 --key officer.key`,
		Flags: signerFlags("the second oracle", monthFlag()), Before: shell.NeedsAnd(needsClaims, "key", "genesis"),
		Action: connectedToAll(approve),
	}
}

func sign(r *run) error {
	var sheet fund.Sheet
	var a fund.Answers
	voter, err := r.sender(genesis.RoleOracle, "signs verdicts", func() (err error) {
		sheet, a, err = r.readFilled(fund.VerdictColumns)
		return err
	})
	if err != nil {
		return err
	}
	sampled, err := r.sampled(sheet.Claims())
	if err != nil {
		return err
	}
	plan, err := r.planVotes(&a, func() fund.Plan[*fsm.Attest] { return fund.Sign(a, sheet, sampled, voter, r.mostRows()) })
	if err != nil {
		return err
	}
	return r.vote(plan, sheet.Claims(), a)
}

func approve(r *run) error {
	var names []claim.Name
	var a fund.Answers
	voter, err := r.sender(genesis.RoleOracle, "signs verdicts", func() (err error) {
		names, a, err = r.namedRows()
		return err
	})
	if err != nil {
		return err
	}
	plan, err := r.planVotes(&a, func() fund.Plan[*fsm.Attest] { return fund.Approve(a, names, voter, r.mostRows()) })
	if err != nil {
		return err
	}
	return r.vote(plan, names, a)
}

// planVotes completes the answers, and returns their plan. Only a row that is returned takes the later months of its
// meter with it, so those are read only then.
func (r *run) planVotes(a *fund.Answers, plan func() fund.Plan[*fsm.Attest]) (fund.Plan[*fsm.Attest], error) {
	a.Money = r.money
	if err := r.addVerified(a); err != nil {
		return fund.Plan[*fsm.Attest]{}, err
	}
	if fund.NeedsTerms(*a) {
		if err := r.addTerms(a); err != nil {
			return fund.Plan[*fsm.Attest]{}, err
		}
	}
	first := plan()
	partial := meterSet{}
	again := map[string]bool{}
	for _, m := range fund.RejectedInPart(*a, first.Payloads) {
		partial.add(m.Market, m.Meter)
		again[m.Meter] = true
	}
	if len(partial) == 0 {
		return first, nil
	}
	whole, err := r.openReadings(partial, nil)
	if err != nil {
		return first, err
	}
	for _, one := range whole { // an older node returns other meters too
		again[one.Meter] = true
	}
	a.Open = append(slices.DeleteFunc(a.Open, func(one api.Reading) bool { return again[one.Meter] }), whole...)
	return plan(), nil
}

// vote sends the votes on some claims. It fails unless each row got its vote, and counts as the verdict says.
func (r *run) vote(plan fund.Plan[*fsm.Attest], names []claim.Name, before fund.Answers) error {
	if err := r.show(plan.Findings, len(plan.Payloads)); err != nil {
		return err
	}
	var failures []error
	if len(plan.Left) > 0 {
		r.say("Left out, and named at the end: %s.\n", count(len(plan.Left), "row"))
		failures = append(failures, fmt.Errorf("no vote is cast on %s:\n%s", count(len(plan.Left), "row"), listed(plan.Left)))
	}
	uncounted, err := r.sendVotes(plan.Payloads, before)
	if err != nil {
		return err
	}
	if uncounted > 0 {
		failures = append(failures, fmt.Errorf("%s did not count: the readings were closed, or sent before you had a vote. Write the sheet again to see their stage",
			count(uncounted, "vote")))
	}
	if !signing.ModeOf(r.c).Check {
		failures = append(failures, r.checkSettled(fund.SignedBy(before, plan.Payloads), names))
	}
	return errors.Join(failures...)
}

// sendVotes returns the number of votes that the cluster did not count.
func (r *run) sendVotes(payloads []*fsm.Attest, a fund.Answers) (uncounted int, err error) {
	commands := signing.Singles("attest", len(payloads), func(i int, h fsm.Header) any {
		payloads[i].Header = h
		return payloads[i]
	})
	// The excluded total of a meter's month assumes the verdicts on its earlier ones.
	meters := func(i int) []string { return a.VotedMeters(payloads[i]) }
	err = r.send(signing.Sequence{Commands: commands, Subjects: meters, Planned: true, Accepted: func(_ int, o api.Outcome) error {
		for _, cause := range []string{"late", "not_in_electorate", "equivocations"} {
			n, _ := strconv.Atoi(o.Result[cause]) // the outcome of every attest has them
			uncounted += n
		}
		return nil
	}})
	return uncounted, err
}

// checkSettled prints the stage of each claim. It reads the rows of those whose totals differ from the verdicts.
func (r *run) checkSettled(signed fund.Signed, names []claim.Name) (err error) {
	claims, err := r.report(names...)
	if err != nil {
		return err
	}
	var differing []claim.Name
	for i, n := range names {
		if !signed.AddsUp(n, claims[i]) {
			differing = append(differing, n)
		}
	}
	if len(differing) == 0 {
		return nil
	}
	var after fund.Answers
	err = together(
		func() (err error) { after.Rows, err = r.rows(differing); return err },
		func() (err error) { after.Markets, err = readAll(r, api.GetMarkets, nil); return err },
	)
	if err != nil {
		return err
	}
	var rejected error
	if lost := signed.Rejected(after); len(lost) > 0 {
		rejected = fmt.Errorf("the rules have rejected %s:\n%s", count(len(lost), "row"), listed(lost))
		rejected = shell.WithAdvice(rejected, "Their provider must correct them and send them again.")
	}
	return errors.Join(r.mend(signed.Differences(after), after), rejected)
}

// mend returns an error with the disputes that make the settlements of some rows agree with their verdicts.
func (r *run) mend(differences []fund.Difference, after fund.Answers) error {
	if len(differences) == 0 {
		return nil
	}
	markets := map[string]bool{}
	for _, d := range differences {
		markets[d.Market] = true
	}
	filters := claimFilters(after.Rows, func(w api.ClaimRow) bool { return markets[w.Market] })
	settlements, err := readOfClaims(r, api.GetSettlements, filters, nil)
	if err != nil {
		return fmt.Errorf("%s are settled otherwise than you signed; requesting their settlements: %w", count(len(differences), "row"), err)
	}
	lines := words.Each(differences, func(d fund.Difference) string { return d.Describe(settlements) })
	return fmt.Errorf("a decision or another oracle's verdict has changed the result of %s. The money is still held, and these disputes correct it:\n  %s",
		count(len(lines), "row"), strings.Join(lines, "\n  "))
}
