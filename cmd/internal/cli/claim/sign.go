package claim

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
)

func signCommand() *cli.Command {
	return &cli.Command{
		Name: "sign", Usage: "sign the verifier's verdicts in a sheet", ArgsUsage: "FILE",
		Description: `FILE comes from "claim sheet". To strike units out, lower Eligible and give a Reason:
` + fund.Reasons + `.
The reason resubmit rejects the row instead, so that the company sends it again.
The sheet is checked against the company's signed readings. A verdict is final, and months are
signed in order.

   tallyvault claim sign check.xlsx --key vera.key`,
		Flags: signerFlags("the verifier"), Before: shell.Needs("key", "genesis"),
		Action: connected(sign),
	}
}

func approveCommand() *cli.Command {
	return &cli.Command{
		Name: "approve", Usage: "repeat the verifier's verdicts as a second oracle", ArgsUsage: "[CLAIM...]",
		Description: `If the fund has an oracle key of its own, no claim counts before both have signed. This signs the
verdicts of the verifier. To strike out more, write the sheet, which has them, and use "claim sign".

   tallyvault claim approve --month 2026-11 --key officer.key`,
		Flags: signerFlags("the second oracle", monthFlag()), Before: shell.NeedsAnd(needsClaims, "key", "genesis"),
		Action: connected(approve),
	}
}

func sign(r *run) error {
	voter, err := r.signer(genesis.RoleOracle, "signs verdicts")
	if err != nil {
		return err
	}
	sheet, a, err := r.readFilled(fund.VerdictColumns)
	if err != nil {
		return err
	}
	if a.Meters, a.Open, err = r.openReadings(sheet.Claims()...); err != nil {
		return err
	}
	return r.vote(fund.Sign(a, sheet, voter, r.mostRows()), sheet.Claims(), a)
}

func approve(r *run) error {
	voter, err := r.signer(genesis.RoleOracle, "signs verdicts")
	if err != nil {
		return err
	}
	names, a, err := r.namedRows()
	if err != nil {
		return err
	}
	if a.Meters, a.Open, err = r.openReadings(names...); err != nil {
		return err
	}
	return r.vote(fund.Approve(a, names, voter, r.mostRows()), names, a)
}

// vote sends the votes on some claims. It fails if the rules then reject a row that the verdict accepts.
func (r *run) vote(plan fund.Plan[*fsm.Attest], names []claim.Name, before fund.Answers) error {
	if err := r.show(plan.Findings); err != nil {
		return err
	}
	err := r.sendAll(signing.Singles("attest", len(plan.Payloads), func(i int, h fsm.Header) any {
		plan.Payloads[i].Header = h
		return plan.Payloads[i]
	}), nil)
	if err != nil || signing.ModeOf(r.c).Check {
		return err
	}
	var returned []claim.Name
	for _, n := range names {
		c, err := r.report(n)
		if err != nil {
			return err
		}
		if c.Returned > 0 {
			returned = append(returned, n)
		}
	}
	after, err := r.rows(returned)
	if lost := fund.Rejected(before.Rows, after); len(lost) > 0 {
		err = fmt.Errorf("the rules have rejected %s:\n%s", count(len(lost), "row"), listed(lost))
		return shell.WithAdvice(err, "Their provider must correct them and send them again.")
	}
	return err
}
