package claim

import (
	"net/url"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/importer"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/transport/api"
)

func noteFlag(reader string) cli.Flag {
	return &cli.StringFlag{Name: "note", Usage: "one line of `TEXT` for " + reader + "; it stays in the journal and in proofs, so name no customer"}
}

func contestCommand() *cli.Command {
	return &cli.Command{
		Name: "contest", Usage: "contest the struck rows that are marked in a sheet", ArgsUsage: "FILE",
		Description: `FILE comes from "claim sheet". In the column Contest, write x or tick a box for all struck units of
a row, or write a number or a percentage of them. It costs nothing, and is possible as long as the
money of the claim is held.

   tallyvault claim contest struck.xlsx --key sola.key \
      --note "photos sent on 14 December"`,
		Flags: signerFlags("the provider", noteFlag("the admins"), importer.DecimalFlag()), Before: shell.Needs("key", "genesis"),
		Action: connected(contest),
	}
}

func contest(r *run) error {
	var sheet fund.Sheet
	var a fund.Answers
	_, err := r.sender(genesis.RoleProvider, "contests a verdict", func() (err error) {
		sheet, a, err = r.readFilled(fund.ContestColumns)
		return err
	})
	if err != nil {
		return err
	}
	if err := r.addDisputes(&a); err != nil {
		return err
	}
	plan := fund.Contest(a, sheet, r.c.String("note"), r.mostRows())
	if err := r.show(plan.Findings, len(plan.Payloads)); err != nil {
		return err
	}
	commands := signing.Singles("dispute", len(plan.Payloads), func(i int, h fsm.Header) any {
		plan.Payloads[i].Header = h
		return plan.Payloads[i]
	})
	meters := func(i int) []string { return a.DisputedMeters(plan.Payloads[i]) }
	err = r.send(signing.Sequence{Commands: commands, Subjects: meters})
	if err != nil || signing.ModeOf(r.c).Check {
		return err
	}
	_, err = r.report(sheet.Claims()...)
	return err
}

// addDisputes reads the settlements and disputes of the claims in which rows have struck units.
func (r *run) addDisputes(a *fund.Answers) error {
	filters := claimFilters(a.Rows, func(w api.ClaimRow) bool { return w.Struck.Units != "" || w.Restored.Units != "" })
	var open, ended []api.Dispute
	err := together(
		func() (err error) { a.Settlements, err = readOfClaims(r, api.GetSettlements, filters, nil); return err },
		func() (err error) { open, err = readOfClaims(r, api.GetDisputes, filters, nil); return err },
	)
	if err != nil {
		return err
	}
	// These come second, so that a dispute that ends meanwhile is in one of the lists.
	ended, err = readOfClaims(r, api.GetDisputes, filters, url.Values{"ended": {"true"}})
	a.Disputes = slices.Concat(open, ended)
	return err
}

func decideCommand() *cli.Command {
	return &cli.Command{
		Name: "decide", Usage: "decide the disputes in a sheet", ArgsUsage: "FILE",
		Description: `FILE comes from "claim sheet", written after the contest. In the column Upheld, write all, none,
or the number or percentage of the disputed units about which the opener is right. Contested units
then count, and are paid with the claim. Units that the fund or a verifier disputes are refunded.
Every signer sees the opener's note.
A decision waits while a later month of the meter has only some of its votes.

   tallyvault claim decide decisions.xlsx --key ann.key --post \
      --note "second visit on 20 December"` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(noteFlag("the company"), shell.RowsFlag(), importer.DecimalFlag()), Before: shell.Needs("genesis"),
		Action: connectedToAll(decide),
	}
}

func decide(r *run) error {
	sheet, a, err := r.readFilled(fund.DecisionColumns)
	if err != nil {
		return err
	}
	if err := r.addOpenDisputes(&a); err != nil {
		return err
	}
	plan := fund.Decide(a, sheet, r.c.String("note"), r.mostRows())
	if err := r.show(plan.Findings, len(plan.Payloads)); err != nil {
		return err
	}
	if len(plan.Payloads) == 0 {
		r.say("This sheet decides no open contest or other dispute, so there is nothing to sign.\n")
		return nil
	}
	return signing.RunSeveral(r.c, "resolve", len(plan.Payloads), func(i int, h fsm.ThresholdHeader) any {
		plan.Payloads[i].ThresholdHeader = h
		return plan.Payloads[i]
	})
}

// addOpenDisputes reads the open disputes of the claims in which rows are contested. A node of an older release names
// no claim in them, so their settlements and meters are read too.
func (r *run) addOpenDisputes(a *fund.Answers) (err error) {
	isContested := func(w api.ClaimRow) bool { return w.Contested.Units != "" }
	filters := claimFilters(a.Rows, isContested)
	if a.Disputes, err = readOfClaims(r, api.GetDisputes, filters, nil); err != nil {
		return err
	}
	for _, d := range a.Disputes {
		if d.Claim != "" {
			delete(filters, d.Market)
		}
	}
	if len(filters) == 0 {
		return nil
	}
	return together(
		func() (err error) { a.Settlements, err = readOfClaims(r, api.GetSettlements, filters, nil); return err },
		func() (err error) { a.Meters, err = r.meters(a.Rows, isContested); return err },
	)
}
