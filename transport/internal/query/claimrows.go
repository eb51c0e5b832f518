package query

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

type claimRowsInput struct {
	ClaimInput
	PageInput
}

func ClaimRows(ctx context.Context, s State, r rights.Reader, in *claimRowsInput) (out api.ClaimRows, err error) {
	n, err := in.name(s, r)
	if err != nil {
		return out, err
	}
	open, contests := openRows(s, func(other claim.Name) bool { return other == n })[n], contestsOf(s, n)
	facts, err := readStatements(ctx, s, func(index *statements.Reader) error {
		p := listOf(s, &out.Page, &out.Rows, in.Limit)
		meters, err := index.ClaimMeters(n, in.After, in.Limit+1)
		meters = slices.AppendSeq(meters, maps.Keys(open))
		slices.Sort(meters)
		for _, meter := range slices.Compact(meters) {
			if err != nil || meter <= in.After || !p.take(meter) {
				continue
			}
			sums, readings, failed := sumsOfRow(index, n, meter, open[meter])
			row := claimRow(s, meter, sums, readings)
			row.Disputes, err = contests[meter], failed
			out.Rows = append(out.Rows, row)
		}
		return err
	})
	out.Facts = facts
	return out, err
}

// contestsOf returns the open disputes about the struck units of a claim, by meter.
func contestsOf(s State, n claim.Name) map[string][]api.ClaimRuling {
	found := map[string][]api.ClaimRuling{}
	for m := range s.Oracle().Markets {
		s.OweRows(s.Oracle().CountDisputes(m.ID))
		s.Oracle().Disputes(m.ID, 0, func(d oracle.Dispute) bool {
			set, _ := s.Oracle().Settlement(d.Market, d.Settlement)
			if d.Reason == oracle.WronglyExcluded && n == (claim.Name{Payer: d.Payer, Provider: d.Provider, Month: claim.MonthOf(set.ToMeasuredAt)}) {
				found[d.Meter] = append(found[d.Meter], api.ClaimRuling{Dispute: api.Uint64(d.Number), Units: api.Uint64(d.Part.Units)})
			}
			return true
		})
	}
	return found
}

func claimRow(s State, meter string, sums *claim.Sums, open []waiting.ClaimReading) api.ClaimRow {
	m, _ := s.Oracle().Meter(meter)
	row := api.ClaimRow{Meter: meter, Decimals: m.Decimals, ClaimResults: claimview.Results(m.Market, UnitOf(s, m.Market), sums), Stage: api.ClaimClosed}
	switch {
	case len(open) > 0:
		row.Stage = api.ClaimVerifying
	case sums.Returned > 0:
		row.Stage, row.Why = api.ClaimReturned, sums.Why
	case sums.Disputes > 0:
		row.Stage = api.ClaimContested
	case sums.Unreleased > 0:
		row.Stage = api.ClaimHeld
	}
	most := m.Excluded
	for i, r := range open {
		var voted []string
		for _, v := range votesOn(s, r.Reading) {
			if i == 0 || slices.Contains(row.Voted, v.Oracle) {
				voted = append(voted, v.Oracle)
			}
		}
		row.Voted = voted
		for _, x := range r.Exclusions {
			if x.Total > most {
				most, row.Proposed = x.Total, api.ClaimReason{Reason: x.Reason, ClaimPart: claimview.Part(r.Terms.Measure(x.Total - m.Excluded))}
			}
		}
	}
	if slices.ContainsFunc(open, func(r waiting.ClaimReading) bool { return r.Reject != 0 }) {
		row.Proposed = api.ClaimReason{Reason: api.Resubmit}
	}
	return row
}

// evidenceLeaves bounds the receipts on one page of evidence.
const evidenceLeaves = 1_000

type claimEvidenceInput struct {
	ClaimInput
	After uint64 `query:"after" doc:"next from the previous page; absent for the first page"`
}

func ClaimEvidence(ctx context.Context, s State, r rights.Reader, in *claimEvidenceInput) (out api.ClaimEvidence, err error) {
	n, err := in.name(s, r)
	if err != nil {
		return out, err
	}
	var leaves []uint64
	out.Facts, err = readStatements(ctx, s, func(index *statements.Reader) error {
		own, err := index.ClaimLeaves(n, in.After+1, evidenceLeaves+1)
		versions, failed := index.ClaimLeaves(claim.Name{Payer: n.Payer, Provider: n.Provider}, in.After+1, evidenceLeaves+1)
		leaves = slices.Concat(own, versions)
		return errors.Join(err, failed)
	})
	for _, p := range waiting.ClaimPayments(s.View, n) {
		if r.Is(n.Provider) { // the steps show her bank account
			steps, failed := leavesAbout(s, fsm.RefWithdrawal, p.Withdrawal)
			leaves, err = append(leaves, slices.DeleteFunc(steps, func(leaf uint64) bool { return leaf <= in.After })...), errors.Join(err, failed)
		}
	}
	if err != nil {
		return out, err
	}
	if len(leaves) == 0 {
		return out, Missing(api.KindClaim, n.String())
	}
	if slices.Sort(leaves); len(leaves) > evidenceLeaves {
		leaves, out.Next = leaves[:evidenceLeaves], Decimal(leaves[evidenceLeaves-1])
	}
	return out, addEvidence(ctx, s, n, slices.Compact(leaves), &out)
}

// addEvidence adds the receipts at some leaves with their proof, and the readings that they cite. A command is added
// only if all its readings are between the two parties.
func addEvidence(ctx context.Context, s State, n claim.Name, leaves []uint64, out *api.ClaimEvidence) error {
	proven, err := s.Node.Bundle(ctx, leaves)
	if err != nil {
		return err
	}
	out.Bundle, out.Commands, out.Readings = api.Bundle{Anchor: string(proven.Anchor), Hashes: []string{}}, []api.SignedCommand{}, []api.Reading{}
	for _, hash := range proven.Hashes {
		out.Bundle.Hashes = append(out.Bundle.Hashes, hash.String())
	}
	all, whole := newSubmissions(s), map[*fsm.Command]bool{}
	defer func() { s.OweParsed(all.bytes) }()
	for i, text := range proven.Leaves {
		out.Bundle.Leaves = append(out.Bundle.Leaves, api.BundleLeaf{Leaf: api.Uint64(leaves[i]), Text: string(text)})
		if fsm.ReceiptKind(text) != fsm.KindSettlement {
			continue
		}
		b := BodyOf(&api.Receipt{Body: text}).(*fsm.SettlementReceipt)
		for _, cited := range b.Readings.List {
			sent, err := all.of(b.Market, cited.Number)
			if err != nil {
				return err
			}
			if _, seen := whole[sent.Command]; !seen {
				if whole[sent.Command] = !slices.ContainsFunc(sent.Command.Readings(), func(r fsm.SignedReading) bool {
					m, _ := s.Oracle().Meter(r.Meter)
					return m.Payer != n.Payer || m.Provider != n.Provider
				}); whole[sent.Command] {
					out.Commands = append(out.Commands, signedCommand(s, sent.Command))
				}
			}
			if reading := (api.Reading{Market: b.Market, Number: api.Uint64(cited.Number), Status: "settled"}); !whole[sent.Command] {
				sent.Describe(&reading)
				out.Readings = append(out.Readings, reading)
			}
		}
	}
	return nil
}
