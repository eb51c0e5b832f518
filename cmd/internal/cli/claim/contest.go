package claim

import (
	"cmp"
	"errors"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

func noteFlag(reader string) cli.Flag {
	return &cli.StringFlag{Name: "note", Usage: "one line of `TEXT` for " + reader + "; it stays in the journal and in proofs, so name no customer"}
}

func contestCommand() *cli.Command {
	return &cli.Command{
		Name: "contest", Usage: "contest the struck rows that are marked in a sheet", ArgsUsage: "FILE",
		Description: `FILE comes from "claim sheet". In the column Contest, write x for all struck units of a row, or
their number. It costs nothing, and is possible as long as the money of the claim is held.

   tallyvault claim contest struck.xlsx --note "photos sent on 14 December" --key sola.key`,
		Flags: signerFlags("the provider", noteFlag("the admins")), Before: shell.Needs("key", "genesis"),
		Action: connected(contest),
	}
}

// contests has the disputes to open, by market, and what the cluster knows of these markets.
type contests struct {
	*run
	disputes    map[string][]fsm.DisputedSettlement
	settlements map[string][]api.Settlement // unreleased ones with struck units, by meter
	disputed    map[string]bool             // settlements with a contest that is open or decided, by fsm.NumberKey
}

func contest(r *run) error {
	if _, err := r.signer(genesis.RoleProvider, "contests a verdict"); err != nil {
		return err
	}
	all, err := r.readSheet("contest")
	if err != nil {
		return err
	}
	k, marked := contests{r, map[string][]fsm.DisputedSettlement{}, map[string][]api.Settlement{}, map[string]bool{}}, 0
	for _, w := range slices.Concat(all...) {
		if text := strings.ToLower(w.cells["contest"]); text != "" && text != "no" && text != "0" {
			if marked++; err == nil {
				err = k.add(w)
			}
		}
	}
	if marked == 0 {
		r.problem(0, "no row is marked in the column Contest")
	}
	if err := cmp.Or(err, r.refusal()); err != nil || r.c.Bool("check") {
		return err
	}
	var parts []*fsm.Dispute
	for _, market := range slices.Sorted(maps.Keys(k.disputes)) {
		slices.SortFunc(k.disputes[market], func(a, b fsm.DisputedSettlement) int { return cmp.Compare(a.Settlement, b.Settlement) })
		for some := range slices.Chunk(k.disputes[market], shell.MostRows(r.c, fsm.MaxDisputesPerCommand)) {
			parts = append(parts, &fsm.Dispute{Market: market, Disputes: some, Reason: oracle.WronglyExcluded, Note: r.c.String("note")})
		}
	}
	if len(parts) > 0 {
		err = r.send("dispute", len(parts), func(i int, h fsm.Header) any {
			parts[i].Header = h
			return parts[i]
		}, nil)
	}
	if err != nil {
		return err
	}
	return r.report(words.Each(all, func(rows []row) claim.Name { return rows[0].claim })...)
}

// load reads the settlements and disputes of a market once.
func (k contests) load(market string) error {
	if _, loaded := k.disputes[market]; loaded {
		return nil
	}
	k.disputes[market] = nil
	settlements, err := readAll(k.run, api.GetSettlements, url.Values{"market": {market}})
	open, failed := readAll(k.run, api.GetDisputes, url.Values{"market": {market}})
	ended, failedToo := readAll(k.run, api.GetDisputes, url.Values{"market": {market}, "ended": {"true"}})
	for _, s := range settlements {
		if s.ExcludedAfter > s.ExcludedBefore && s.Status != "released" {
			k.settlements[s.Meter] = append(k.settlements[s.Meter], s)
		}
	}
	for _, d := range slices.Concat(open, ended) {
		if d.Reason == oracle.WronglyExcluded && d.EndedBy != oracle.BySilence {
			k.disputed[fsm.NumberKey(market, uint64(d.Settlement))] = true
		}
	}
	return errors.Join(err, failed, failedToo)
}

// add plans the disputes of a marked row. Its first settlements take the contested units.
func (k contests) add(w row) error {
	if err := k.load(w.Market); err != nil {
		return err
	}
	settlements := slices.DeleteFunc(slices.Clone(k.settlements[w.Meter]), func(s api.Settlement) bool { return claim.MonthOf(s.ToMeasuredAt) != w.claim.Month })
	struck := w.units(w.Struck) + w.units(w.Restored)
	switch {
	case w.Stage == api.ClaimVerifying || struck == 0:
		k.problem(w.line, "meter %s has no struck units to contest: its stage is %s", w.Meter, w.Stage)
	case len(settlements) == 0 && len(w.Disputes) == 0:
		k.problem(w.line, "the time to contest meter %s ended when its money was released: unmark it, and talk to the admins", w.Meter)
	}
	wanted := k.share(w, "contest", struck)
	left, added := wanted, uint64(0)
	for _, s := range settlements {
		units := min(left, uint64(s.ExcludedAfter-s.ExcludedBefore))
		if left -= units; units > 0 && !k.disputed[fsm.NumberKey(s.Market, uint64(s.Number))] {
			k.disputes[w.Market] = append(k.disputes[w.Market], fsm.DisputedSettlement{Settlement: uint64(s.Number), Owed: uint64(*s.Delta) + units})
			added += units
		}
	}
	if added > 0 {
		k.plans("%s, meter %s: contests %s of the %s struck out.", w.claim, w.Meter, w.quantity(added), w.quantity(struck))
	} else if len(w.Disputes) > 0 && wanted != w.contested() {
		k.problem(w.line, "meter %s is contested with %s, and a contest cannot be changed: unmark it", w.Meter, w.quantity(w.contested()))
	} else {
		k.plans("%s, meter %s: contested before, so it is left out.", w.claim, w.Meter)
	}
	return nil
}

func decideCommand() *cli.Command {
	return &cli.Command{
		Name: "decide", Usage: "create the commands that decide the contests in a sheet", ArgsUsage: "FILE",
		Description: `FILE comes from "claim sheet", written after the contest. In the column Upheld, write all, none,
or the number of units that count after all. They are paid with the claim. Every signer sees the
company's note.

   tallyvault claim decide decisions.xlsx --note "second visit on 20 December" --key ann.key --post` + signing.ThresholdHelp,
		Flags: signing.ThresholdFlags(noteFlag("the company"), shell.RowsFlag()), Before: shell.Needs("genesis"),
		Action: connected(decide),
	}
}

func decide(r *run) error {
	all, err := r.readSheet("upheld")
	if err != nil {
		return err
	}
	decisions := map[string][]fsm.Resolution{}
	for _, rows := range all {
		meters, err := r.meters(rows[0].claim)
		if err != nil {
			return err
		}
		open, err := r.openReadings(meters)
		if err != nil {
			return err
		}
		for _, w := range rows {
			decisions[w.Market] = append(decisions[w.Market], r.resolutions(w, open[w.Meter])...)
		}
	}
	if err := r.refusal(); err != nil {
		return err
	}
	var parts []*fsm.Resolve
	for _, market := range slices.Sorted(maps.Keys(decisions)) {
		slices.SortFunc(decisions[market], func(a, b fsm.Resolution) int { return cmp.Compare(a.Dispute, b.Dispute) })
		for some := range slices.Chunk(decisions[market], shell.MostRows(r.c, fsm.MaxDisputesPerCommand)) {
			parts = append(parts, &fsm.Resolve{Market: market, Resolutions: some, Note: r.c.String("note")})
		}
	}
	if len(parts) == 0 {
		r.say("No contest of this sheet is open, so there is nothing to sign.\n")
		return nil
	}
	return signing.RunSeveral(r.c, "resolve", len(parts), func(i int, h fsm.ThresholdHeader) any {
		parts[i].ThresholdHeader = h
		return parts[i]
	})
}

// resolutions returns the decisions on the open contests of a row. open are the readings of its later months.
func (r *run) resolutions(w row, open []api.Reading) (list []fsm.Resolution) {
	if len(w.Disputes) == 0 {
		// After a decision on a part of the struck units, "all" is that part.
		restored := w.units(w.Restored)
		if all := w.units(w.Struck) + restored; w.line > 0 {
			if upheld := r.share(w, "upheld", all); upheld > restored && (restored == 0 || upheld < all) {
				r.problem(w.line, "meter %s has no open contest, and %s of it are restored. Empty its cell, or ask the company to contest it", w.Meter, w.quantity(restored))
			}
		}
		return nil
	}
	if w.cells["upheld"] == "" {
		r.problem(w.line, "%s: meter %s is contested, and has no decision in the column Upheld: write all, none or a number", w.claim, w.Meter)
	}
	left := r.share(w, "upheld", w.contested()+w.units(w.Restored))
	if left -= min(left, w.units(w.Restored)); left > 0 && slices.ContainsFunc(open, func(one api.Reading) bool { return len(one.Votes) > 0 }) {
		r.problem(w.line, "meter %s has a verdict for a later month that would strike these units out again: decide when all oracles have signed that month", w.Meter)
	}
	r.plans("%s, meter %s: upholds %s of the contested %s.", w.claim, w.Meter, w.quantity(left), w.quantity(w.contested()))
	for _, d := range w.Disputes {
		list = append(list, fsm.Resolution{Dispute: uint64(d.Dispute), Upheld: min(left, uint64(d.Units))})
		left -= min(left, uint64(d.Units))
	}
	return list
}
