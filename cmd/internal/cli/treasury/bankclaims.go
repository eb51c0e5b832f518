package treasury

import (
	"cmp"
	"context"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/table"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// WriteClaims writes the payments of claims with some references, if the bank has not answered for them. A list has
// them all. A file for the bank is always the whole file of one command, so the others are named instead.
func WriteClaims(c *cli.Context, references []string, put func(table.Sheet) error) error {
	return withWriter(c, func(ctx context.Context, w *writer) error {
		all, err := w.recorded(ctx, payouts.ClaimPrefix)
		if err != nil {
			return err
		}
		waiting, err := w.waitingAmong(all, references)
		if err != nil {
			return err
		}
		if len(waiting) == 0 {
			shell.PrintMessage(c, "No transfer waits for the bank, so there is no list.\n")
			return nil
		}
		files := words.GroupBy(waiting, func(r payouts.Recorded) string { return r.File })
		if !w.bank.ByHand {
			return w.writeNewest(ctx, files, all)
		}
		if len(files) > 1 {
			shell.PrintMessage(c, "%d commands have recorded these transfers. An earlier list or file may have some of them.\n", len(files))
		}
		return w.write(ctx, "The list", waiting, func(ready []payouts.Transfer) error {
			return put(payouts.List(ready, w.bank.Money, payouts.OfClaims))
		})
	})
}

// waitingAmong returns the transfers for some references that wait for the bank. A failed one may have been repeated.
func (w *writer) waitingAmong(all []payouts.Recorded, references []string) (waiting []payouts.Recorded, err error) {
	missing := map[string]bool{}
	for _, reference := range references {
		missing[payouts.Normal(reference)] = true
	}
	for _, r := range all {
		if missing[r.Reference] && r.Latest().Waits() {
			waiting = append(waiting, r.Latest())
		}
		delete(missing, r.Reference)
	}
	if len(references) > 0 && len(missing) == len(references) {
		return nil, errNotRecorded
	}
	for _, reference := range references {
		if missing[payouts.Normal(reference)] {
			w.leaveOut("%s, which is not recorded.", reference)
		}
	}
	return waiting, nil
}

// writeNewest writes the newest of the files of some transfers, and names the transfers of the others.
func (w *writer) writeNewest(ctx context.Context, files [][]payouts.Recorded, all []payouts.Recorded) error {
	slices.SortStableFunc(files, func(a, b []payouts.Recorded) int {
		return cmp.Compare(b[0].Withdrawal.Changed.At, a[0].Withdrawal.Changed.At)
	})
	newest := ""
	for _, file := range files {
		id := file[0].File
		transfers := phrase.List(words.Each(file, func(r payouts.Recorded) string { return r.Withdrawal.Reference + " of " + r.Claim.String() }), "and")
		switch {
		case id == "":
			w.leaveOut("%s, recorded for a transfer by hand.", transfers)
		case newest == "" && !payouts.IsList(id):
			newest = id
			if slices.ContainsFunc(all, func(r payouts.Recorded) bool { return r.File == id && r.Waits() && !slices.Contains(file, r) }) {
				shell.PrintMessage(w.c, "WARNING: the file %s also pays other claims, which the same command has recorded. There is no second file for them.\n", id)
			}
		default:
			w.leaveOut("%s, recorded by another command. If the bank does not have that yet: %s", transfers, againCommand(id))
		}
	}
	switch {
	case newest == "":
		return nil
	case payouts.IsClaimFile(newest):
		return w.writeFile(ctx, newest, all)
	}
	return w.writeID(ctx, newest) // it repeats failed transfers
}
