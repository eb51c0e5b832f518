package treasury

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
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
			shell.PrintMessage(c, "No transfer is to be made now, so there is no list.\n")
			return nil
		}
		files := words.GroupBy(waiting, func(r payouts.Recorded) string { return r.File })
		slices.SortStableFunc(files, func(a, b []payouts.Recorded) int {
			return cmp.Compare(b[0].Withdrawal.Changed.At, a[0].Withdrawal.Changed.At)
		})
		if !w.bank.ByHand {
			return w.writeNewest(ctx, files, all)
		}
		for _, file := range files[1:] {
			shell.PrintMessage(c, "WARNING: an earlier command has recorded %s. If an earlier list has that, do not make it again.\n", namesOf(file))
		}
		return w.write(ctx, claimList, waiting, func(ready []payouts.Transfer) error {
			return put(w.sheet(ready, payouts.OfClaims))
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

func namesOf(file []payouts.Recorded) string {
	return phrase.List(words.Each(file, func(r payouts.Recorded) string { return r.Withdrawal.Reference + " of " + r.Claim.String() }), "and")
}

// writeNewest writes the first of some files that it can, which is the newest, and names the transfers of the others.
func (w *writer) writeNewest(ctx context.Context, files [][]payouts.Recorded, all []payouts.Recorded) error {
	var newest []payouts.Recorded
	for _, file := range files {
		id, transfers := file[0].File, namesOf(file)
		switch {
		case id == "":
			w.leaveOut("%s, recorded for a transfer by hand.", transfers)
		case newest == nil && !payouts.IsList(id):
			newest = file
		default:
			w.leaveOut("%s, recorded by another command. If the bank does not have that yet: %s", transfers, againCommand(id))
		}
	}
	if newest == nil {
		return nil
	}
	return w.writeWhole(ctx, newest, all)
}

// writeWhole writes the file of some transfers, unless it has others too. A script that asks for a file for each claim
// would otherwise get every transfer several times.
func (w *writer) writeWhole(ctx context.Context, named, all []payouts.Recorded) (err error) {
	id := named[0].File
	if !payouts.IsClaimFile(id) { // it repeats failed transfers
		if all, err = w.recorded(ctx, id+"-"); err != nil {
			return err
		}
	}
	waiting := slices.DeleteFunc(slices.Clone(all), func(r payouts.Recorded) bool { return r.File != id || !r.Waits() })
	if others := len(waiting) - len(named); others > 0 {
		return shell.WithAdvice(fmt.Errorf("the file %s also has %s that the same command has recorded, so it is not written for a part", id, phrase.Count(uint64(others), "other transfer")),
			"Write it whole, and give it to the bank once: %s", againCommand(id))
	}
	return w.writeFile(ctx, id, all)
}
