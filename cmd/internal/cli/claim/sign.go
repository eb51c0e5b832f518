package claim

import (
	"cmp"
	"fmt"
	"maps"
	"math/bits"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/cmd/internal/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

const reasons = "not_found, not_working, duplicate, ineligible, no_evidence or sample"

func signCommand() *cli.Command {
	return &cli.Command{
		Name: "sign", Usage: "sign the verifier's verdicts in a sheet", ArgsUsage: "FILE",
		Description: `FILE comes from "claim sheet". To strike units out, lower Eligible and give a Reason:
` + reasons + `.
The reason resubmit rejects the row instead, so that the company sends it again.
The sheet is checked against the company's signed readings. A verdict is final, and months are
signed in order.

   tallyvault claim sign check.xlsx --key vera.key`,
		Flags: signerFlags("the verifier"), Before: shell.Needs("key", "genesis"),
		Action: connected(func(r *run) error {
			return r.vote(func() ([][]row, error) { return r.readSheet("eligible", "reason") })
		}),
	}
}

func approveCommand() *cli.Command {
	return &cli.Command{
		Name: "approve", Usage: "repeat the verifier's verdicts as a second oracle", ArgsUsage: "[CLAIM...]",
		Description: `If the fund has an oracle key of its own, no claim counts before both have signed. This signs the
verdicts of the verifier. To strike out more, write the sheet, which has them, and use "claim sign".

   tallyvault claim approve --month 2026-11 --key officer.key`,
		Flags: signerFlags("the second oracle", monthFlag()), Before: shell.NeedsAnd(needsClaims, "key", "genesis"),
		Action: connected(func(r *run) error {
			return r.vote(func() (all [][]row, err error) {
				claims, err := r.claims()
				for _, c := range claims {
					if err == nil {
						all = append(all, nil)
						all[len(all)-1], err = r.rowsOf(nameOf(c))
					}
				}
				return all, err
			})
		}),
	}
}

// openReadings returns the open readings of some meters in order of measuring. Their values are those that the provider
// signed, and two nodes agree on them.
func (r *run) openReadings(meters map[string]api.Meter) (map[string][]api.Reading, error) {
	markets, open := map[string]bool{}, map[string][]api.Reading{}
	for _, m := range meters {
		markets[m.Market] = markets[m.Market] || m.Pending > 0
	}
	bar := shell.NewProgressOf(r.c, "readings")
	defer bar.End()
	for market, more := range markets {
		for after := uint64(0); more; {
			ctx, cancel := r.step()
			page, err := r.node.OpenReadings(ctx, market, after, url.Values{"limit": {"1000"}})
			if cancel(); err != nil {
				return nil, fmt.Errorf("requesting the open readings of market %s: %w", market, err)
			}
			for _, one := range page.Readings.Readings {
				if after = uint64(one.Number); meters[one.Meter].Meter != "" {
					open[one.Meter] = append(open[one.Meter], one)
				}
			}
			more = page.Next != "" && len(page.Readings.Readings) > 0
			bar.Show(after, uint64(page.Last))
		}
	}
	for _, list := range open {
		slices.SortFunc(list, func(a, b api.Reading) int { return cmp.Compare(a.MeasuredAt, b.MeasuredAt) })
	}
	return open, nil
}

// A ballot collects the votes of one oracle.
type ballot struct {
	*run
	oracle   string
	readings []api.Reading
	rejects  map[string]bool          // by identity
	totals   map[string]fsm.Exclusion // likewise
	signed   map[string]bool          // by meter
}

// vote signs the verdicts of some rows. A row without a line repeats those of the other oracles.
func (r *run) vote(load func() ([][]row, error)) (err error) {
	b := ballot{run: r, rejects: map[string]bool{}, totals: map[string]fsm.Exclusion{}, signed: map[string]bool{}}
	if b.oracle, err = r.signer(genesis.RoleOracle, "signs verdicts"); err != nil {
		return err
	}
	all, err := load()
	if err != nil {
		return err
	}
	meters := map[string]api.Meter{}
	for _, rows := range all {
		some, err := r.meters(rows[0].claim)
		if maps.Copy(meters, some); err != nil {
			return err
		}
	}
	open, err := r.openReadings(meters)
	if err != nil {
		return err
	}
	for _, rows := range all {
		b.addClaim(rows, meters, open)
	}
	if err := r.refusal(); err != nil || r.c.Bool("check") {
		return err
	}
	if err := cmp.Or(b.cast(), r.report(words.Each(all, func(rows []row) claim.Name { return rows[0].claim })...)); err != nil {
		return err
	}
	return b.checkRejected(all)
}

func (b *ballot) addClaim(rows []row, meters map[string]api.Meter, open map[string][]api.Reading) {
	signed, lines := 0, map[string][]row{} // rows by market and reason, with the struck units as their claim
	for _, w := range rows {
		struck, reason, ok := b.verdictOf(w)
		if !ok || !b.add(w, meters[w.Meter], open[w.Meter], struck, reason) {
			continue
		}
		if signed++; reason != "" {
			w.Claimed.Units = unit.Plain(struck, w.Decimals)
			lines[reason+" "+w.Market] = append(lines[reason+" "+w.Market], w)
		}
	}
	b.plans("Claim %s: %s of its %s to sign.", rows[0].claim, phrase.Number(uint64(signed)), count(len(rows), "row"))
	for _, key := range slices.Sorted(maps.Keys(lines)) {
		var sum claim.Measure
		for _, w := range lines[key] {
			sum.Add((&claim.Terms{Decimals: w.Decimals}).Measure(w.units(w.Claimed)))
		}
		reason, market, _ := strings.Cut(key, " ")
		text := "struck out as " + reason + ": " + unit.ForPeople(unit.Shift(sum.Units.String(), -claim.Decimals), lines[key][0].Unit) + " on"
		if reason == api.Resubmit {
			text = "returned to the provider:"
		}
		b.plans("  %s, %s %s", market, text, count(len(lines[key]), "row"))
	}
}

// verdictOf returns the units to strike out of a row, and the reason. ok is false if there is nothing to sign.
func (b *ballot) verdictOf(w row) (struck uint64, reason string, ok bool) {
	before, why := w.struck()
	waits := w.Stage == api.ClaimVerifying && !slices.Contains(w.Voted, b.oracle)
	switch approves := b.c.Command.Name == "approve"; {
	case approves && waits && len(w.Voted) == 0:
		b.problem(0, "%s: no verifier has signed meter %s yet", w.claim, w.Meter)
		return 0, "", false
	case approves:
		return before, why, waits
	case w.line == 0 && waits:
		b.problem(0, "%s: meter %s is missing in the sheet. Show all rows before you save it, or write it again", w.claim, w.Meter)
		return 0, "", false
	case w.line == 0 || w.Stage == api.ClaimReturned:
		return 0, "", false
	}
	reason = strings.Join(strings.FieldsFunc(strings.ToLower(w.cells["reason"]), func(c rune) bool { return c == ' ' || c == '-' }), "_")
	if reason == api.Resubmit && (waits || why == reason) {
		return 0, reason, waits
	}
	eligible, ok := b.quantity(w, "eligible")
	claimed := w.units(w.Claimed)
	switch struck = claimed - min(claimed, eligible); {
	case !ok:
	case eligible > claimed:
		b.problem(w.line, "meter %s has %s as eligible, but claims only %s", w.Meter, w.quantity(eligible), w.quantity(claimed))
	case !waits && (reason == api.Resubmit || struck > before+w.units(w.Restored) || struck < before):
		b.problem(w.line, "meter %s is signed with %s eligible, and a verdict is final. The company can contest too little, and the fund can dispute too much", w.Meter, w.quantity(claimed-before))
	case !waits:
	case struck > 0 && !oracle.ValidExclusionReason(reason):
		b.problem(w.line, "meter %s loses %s, and the reason is %.30q: want %s", w.Meter, w.quantity(struck), w.cells["reason"], reasons)
	case struck == 0 && reason != "" && claimed > 0:
		b.problem(w.line, "meter %s has the reason %.30q, but all its units are eligible: lower Eligible, or delete the reason", w.Meter, w.cells["reason"])
	case struck == 0:
		return 0, "", true
	default:
		return struck, reason, true
	}
	return 0, "", false
}

// add adds the votes on the readings of a row. Several readings share the struck units in proportion.
func (b *ballot) add(w row, m api.Meter, open []api.Reading, struck uint64, reason string) bool {
	if len(open) == 0 {
		b.problem(w.line, "meter %s has just changed: run this again", w.Meter)
		return false
	}
	base := *cmp.Or(open[0].Base, &api.Base{Register: *open[0].Register})
	before, total := uint64(base.Register+m.Waiting), uint64(base.Excluded)
	var own []api.Reading
	for _, one := range open {
		switch month := claim.MonthOf(one.MeasuredAt); {
		case month < w.claim.Month: // its verdict changes the total that this one builds on
			b.problem(w.line, "meter %s is still open for %s: that month must be decided first", w.Meter, month)
			return false
		case reason == api.Resubmit: // later months build on this one
			b.rejects[one.Identity], own = true, append(own, one)
		case month == w.claim.Month:
			own = append(own, one)
		}
	}
	grown := func(r api.Reading) uint64 { return uint64(*r.Register) - min(before, uint64(*r.Register)) }
	if reason != api.Resubmit && (len(own) == 0 || grown(own[len(own)-1]) != w.units(w.Open)) {
		b.problem(w.line, "the signed readings of meter %s differ from its row: write the sheet again", w.Meter)
		return false
	}
	struck -= min(struck, w.units(w.Struck)) // an interrupted run has signed the others
	b.signed[w.Meter] = true
	for _, one := range own {
		if struck > 0 && reason != api.Resubmit {
			high, low := bits.Mul64(struck, min(grown(one), w.units(w.Open)))
			part, _ := bits.Div64(high, low, max(w.units(w.Open), struck))
			b.totals[one.Identity] = fsm.Exclusion{Number: uint64(one.Number), Total: total + part, Reason: reason}
		}
		if !slices.ContainsFunc(one.Votes, func(v api.Vote) bool { return v.Oracle == b.oracle }) {
			b.readings = append(b.readings, one)
		}
	}
	return true
}

// cast sends the votes, in as many commands as they need.
func (b *ballot) cast() error {
	slices.SortFunc(b.readings, func(x, y api.Reading) int {
		return cmp.Or(strings.Compare(x.Market, y.Market), cmp.Compare(x.Number, y.Number))
	})
	b.readings = slices.CompactFunc(b.readings, func(x, y api.Reading) bool { return x.Identity == y.Identity })
	var parts []fsm.Attest
	for _, list := range words.GroupBy(b.readings, func(r api.Reading) string { return r.Market }) {
		all := fsm.Attest{Market: list[0].Market}
		for _, one := range list {
			if x, stated := b.totals[one.Identity]; b.rejects[one.Identity] {
				all.Rejects = append(all.Rejects, uint64(one.Number))
			} else if stated {
				all.Exclusions = append(all.Exclusions, x)
			}
		}
		more, err := fund.SplitVotes(all, list, shell.MostRows(b.c, oracle.MaxAttested))
		if parts = append(parts, more...); err != nil {
			return err
		}
	}
	if len(parts) == 0 {
		return nil
	}
	return b.send("attest", len(parts), func(i int, h fsm.Header) any {
		parts[i].Header = h
		return &parts[i]
	}, nil)
}

// checkRejected names the rows that the verdict accepted, and the rules rejected.
func (b *ballot) checkRejected(all [][]row) error {
	var lost []string
	for _, before := range all {
		c, err := b.claim(before[0].claim)
		if err != nil || c.Returned == 0 {
			continue
		}
		rows, err := b.rows(before[0].claim)
		if err != nil {
			return err
		}
		for _, w := range rows {
			if b.signed[w.Meter] && w.Stage == api.ClaimReturned && w.Why != string(oracle.Outvoted) {
				lost = append(lost, fmt.Sprintf("%s, meter %s: %s", c.Name(), w.Meter, w.Why))
			}
		}
	}
	if len(lost) == 0 {
		return nil
	}
	return shell.WithAdvice(fmt.Errorf("the rules have rejected %s:\n%s", count(len(lost), "row"), listed(lost)), "Their provider must correct them and send them again.")
}
