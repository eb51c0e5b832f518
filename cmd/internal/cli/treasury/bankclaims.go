package treasury

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/cmd/internal/review/payouts"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/bankname"
	"github.com/tallyvault/tallyvault/internal/claim"
)

// WriteClaims writes the payments of claims with some references, if the bank has not answered for them. A list has
// all that are in no SEPA file. A SEPA file has the claims that a person has named, or else the newest command.
func WriteClaims(c *cli.Context, references []string, named []claim.Name, put func(table.Sheet) error) error {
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
		if !w.bank.ByHand && isSelection(named, waiting, all) {
			return w.writeFile(ctx, "", withReferences(waiting, references))
		}
		if !w.bank.ByHand {
			return w.writeNewest(ctx, files, all)
		}
		for _, file := range files[1:] {
			shell.WarnOfInput(c, "an earlier command has recorded %s. If an earlier list has that, do not make it again.", namesOf(file))
		}
		return w.writeList(ctx, "", waiting, func(ready []payouts.Transfer) error {
			return put(w.sheet(ready, payouts.OfClaims))
		})
	})
}

// isSelection reports whether named claims, with their waiting transfers, are other than those of one whole command.
// A repeated transfer is in no selection, since its reference names its file.
func isSelection(named []claim.Name, waiting, all []payouts.Recorded) bool {
	if len(named) == 0 || slices.ContainsFunc(waiting, func(r payouts.Recorded) bool { return !payouts.IsClaimFile(r.File) }) {
		return false
	}
	id := waiting[0].File
	isOther := func(r payouts.Recorded) bool { return !slices.Contains(named, r.Claim) }
	return len(ofFile(waiting, id)) < len(waiting) || slices.ContainsFunc(ofFile(all, id), isOther)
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
	return phrase.List(words.Each(file, nameOfTransfer), "and")
}

func nameOfTransfer(r payouts.Recorded) string {
	if r.Claim.Provider == "" {
		return r.Withdrawal.Reference
	}
	return r.Withdrawal.Reference + " of " + r.Claim.String()
}

// payCommand returns the command that writes the list for the claims of some transfers.
func payCommand(list []payouts.Recorded) string {
	line := []string{"tallyvault claim pay"}
	for _, r := range list {
		line = append(line, phrase.Quote(r.Claim.String()))
	}
	return strings.Join(append(line, "--out FILE"), " ")
}

// writeNewest writes the first of some files that it can, which is the newest, and names the transfers of the others.
func (w *writer) writeNewest(ctx context.Context, files [][]payouts.Recorded, all []payouts.Recorded) error {
	var newest []payouts.Recorded
	bySEPA := func(r payouts.Recorded) bool { return !r.IsManual() }
	hasFile := slices.ContainsFunc(slices.Concat(files...), bySEPA)
	for _, file := range files {
		id, transfers := file[0].File, namesOf(file)
		switch {
		case id == "":
			w.leaveOut("%s, recorded for a manual transfer.", transfers)
		case hasFile && !slices.ContainsFunc(file, bySEPA):
			w.nameManual(file)
		case newest == nil && !bankname.IsList(id):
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

// writeWhole writes the file of some transfers, unless it has others too, such as those of another month.
func (w *writer) writeWhole(ctx context.Context, named, all []payouts.Recorded) (err error) {
	id := named[0].File
	if !payouts.IsClaimFile(id) { // it repeats failed transfers
		if all, err = w.recorded(ctx, id+"-"); err != nil {
			return err
		}
	}
	file := ofFile(all, id)
	if others := len(waitingOf(file)) - len(named); others > 0 {
		return shell.WithAdvice(fmt.Errorf("the file %s also has %s that the same command has recorded, so it is not written for a part", id, phrase.Count(uint64(others), "other transfer")),
			"Write the whole file, and send it to the bank once: %s", againCommand(id))
	}
	return w.writeFile(ctx, id, file)
}
