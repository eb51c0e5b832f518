package query

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

type settlementsInput struct {
	Input
	ClaimFilter
	Market string `query:"market" required:"true" maxLength:"64"`
	After  uint64 `query:"after" doc:"only settlements with a higher number"`
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
}

func Settlements(s State, r rights.Reader, in *settlementsInput) (api.Settlements, error) {
	var out api.Settlements
	p := listOf(s, &out.Page, &out.Settlements, in.Limit)
	if _, ok := s.Oracle().Market(in.Market); !ok {
		return out, Missing(oracle.KindMarket, in.Market)
	}
	selects, err := in.selector()
	if err != nil {
		return out, err
	}
	whole := r.ReadsMarket(s.View, in.Market)
	s.Oracle().Settlements(in.Market, in.After, func(set oracle.Settlement) bool {
		readable := whole || r.Is(set.Provider) || r.Is(set.Payer)
		if !readable || !selects(set) {
			return p.skip()
		}
		return p.add(Decimal(set.Number), settlementOf(s, set))
	})
	s.OweRows(p.skipped)
	for i, set := range out.Settlements {
		if !set.Agreed {
			continue
		}
		if out.Settlements[i].Cut, _, err = CutOf(s, set.Market, uint64(set.Number)); err != nil {
			return out, err
		}
	}
	return out, nil
}

// ReleaseHeight returns the earliest height at which held money is released. A recovery moves it, except for restored units.
func (s State) ReleaseHeight(set oracle.Settlement) uint64 {
	if set.Restores != 0 {
		return set.ReleaseHeight
	}
	return s.WindowEnd(set.Market, set.ReleaseHeight)
}

func settlementOf(s State, set oracle.Settlement) api.Settlement {
	out := api.Settlement{
		Market: set.Market, Number: api.Uint64(set.Number), Status: fsm.StatusHeld,
		Meter: set.Meter, Provider: set.Provider, Payer: set.Payer, Asset: set.Asset,
		Readings: api.Uint64(set.Count), FirstReading: api.Uint64(set.FromNumber), LastReading: api.Uint64(set.ToNumber),
		ExcludedBefore: api.Uint64(set.ExcludedBefore), ExcludedAfter: api.Uint64(set.ExcludedAfter),
		FromRegister: new(api.Uint64(set.FromRegister)), ToRegister: new(api.Uint64(set.ToRegister)), Delta: new(api.Uint64(set.Delta)),
		FromMeasuredAt: set.FromMeasuredAt, ToMeasuredAt: set.ToMeasuredAt, UnitPrice: new(api.Uint64(set.UnitPrice)),
		Gross: set.Gross.String(), Fee: set.Fee.String(), Net: set.Net.String(), Rehearsal: set.Rehearsal, Height: new(api.Uint64(set.Height)),
		Disputes: set.Disputes, Restores: api.Uint64(set.Restores), Agreed: set.Agreed, MeanPrice: s.Oracle().Series(set.Market).Governs(set.ToMeasuredAt),
	}
	out.ReclaimedUnits = api.Uint64(set.Reclaimed)
	if set.Disputed.Units > 0 {
		out.Disputed, out.DisputedUnits = set.Disputed.Gross.String(), api.Uint64(set.Disputed.Units)
	}
	if set.Refunded.Units > 0 {
		out.Refunded, out.RefundedUnits = set.Refunded.Gross.String(), api.Uint64(set.Refunded.Units)
	}
	if !set.Released {
		out.ToRelease = set.Rest().Net().String()
	}
	switch {
	case set.Released:
		out.Status = statusReleased
	case set.Rehearsal:
		out.Status = fsm.StatusRehearsal
	case set.ReleaseHeight == 0:
		out.Status = fsm.StatusReceivable
	default:
		out.ReleaseHeight = new(api.Uint64(s.ReleaseHeight(set)))
	}
	return out
}

// Settlement describes a settlement from its receipts, which have the same content before
// and after the release. The newest one shows where the money is.
func Settlement(s State, reader rights.Reader, in *NumberedInput) (api.OneSettlement, error) {
	out := api.OneSettlement{Facts: s.Facts()}
	key := in.key()
	history, receipts, err := historyOf(s, key)
	if err != nil {
		return out, err
	}
	if len(receipts) == 0 {
		return out, Missing("settlement", key)
	}
	for _, r := range receipts {
		switch b := r.Body.(type) {
		case *fsm.SettlementReceipt:
			if !reader.ReadsDeal(s.View, b.Market, b.Provider, b.Payer) {
				return api.OneSettlement{}, Missing("settlement", key)
			}
			covers := out.Covers
			out.Settlement = settlementIn(s, b, out.Receipts)
			if out.Covers = coveredBy(b); out.Covers == nil {
				out.Covers = covers // only the first receipt lists the readings
			}
		case *fsm.ReleaseReceipt:
			out.Status = statusReleased
		}
		out.Receipts = append(out.Receipts, r.Shown)
	}
	if live, open := s.Oracle().Settlement(in.Market, in.number()); open {
		now := settlementOf(s, live)
		out.Disputed, out.Disputes, out.ToRelease = now.Disputed, now.Disputes, now.ToRelease
		out.DisputedUnits, out.RefundedUnits, out.ReclaimedUnits = now.DisputedUnits, now.RefundedUnits, now.ReclaimedUnits
		out.Agreed, out.ReleaseHeight = now.Agreed, cmp.Or(now.ReleaseHeight, out.ReleaseHeight)
	}
	out.Refunded = unlessZero(history.Refunded)
	out.Corrected = unlessZero(history.Corrected)
	out.Final = receipts[len(receipts)-1].Shown.Final
	out.Cut, out.Notices, err = CutOf(s, in.Market, in.number())
	return out, err
}

// coveredBy groups the readings that a settlement's first receipt lists.
func coveredBy(b *fsm.SettlementReceipt) []api.CoveredReadings {
	var groups []api.CoveredReadings
	for i, r := range b.Readings.List {
		if i > 0 && r.Reason == "" && r.Accepted == b.Readings.List[i-1].Accepted {
			last := &groups[len(groups)-1]
			last.Numbers = append(last.Numbers, api.Uint64(r.Number))
			continue
		}
		groups = append(groups, api.CoveredReadings{
			Numbers: []api.Uint64{api.Uint64(r.Number)}, AcceptedBy: acceptedBy(b, r),
			Excluded: api.Uint64(r.Excluded), ExcludedFor: r.Reason,
		})
	}
	return groups
}

// acceptedBy returns the oracles that accepted a reading of a settlement.
func acceptedBy(b *fsm.SettlementReceipt, r fsm.SettledReading) []string {
	list := []string{}
	for i, name := range b.Oracles {
		if r.Accepted&(1<<i) != 0 {
			list = append(list, name)
		}
	}
	return list
}

type settledInput struct {
	NumberedInput
	After uint64 `query:"after" doc:"next from the previous page; absent for the first page"`
}

func SettledReadings(s State, reader rights.Reader, in *settledInput) (api.Readings, error) {
	set, err := Settlement(s, reader, &in.NumberedInput)
	if err != nil {
		return api.Readings{}, err
	}
	out := api.Readings{Page: api.Page{Facts: s.Facts()}, Last: api.Uint64(s.Oracle().LastNumber(in.Market)), Readings: citedBy(set.Settlement)}
	endOfPrevious := slices.IndexFunc(out.Readings, func(r api.Reading) bool { return uint64(r.Number) == in.After })
	out.Readings = out.Readings[endOfPrevious+1:]
	s.OweRows(RowsPerText * len(out.Readings))
	return out, addSignedPage(s, reader, &out, numberOf)
}

// citedBy returns the readings of a settlement that has its receipts.
func citedBy(set api.Settlement) []api.Reading {
	first := BodyOf(&set.Receipts[0]).(*fsm.SettlementReceipt) // the only one with the list
	list := make([]api.Reading, len(first.Readings.List))
	for i, cited := range first.Readings.List {
		list[i] = api.Reading{Market: set.Market, Number: api.Uint64(cited.Number)}
		describeSettled(&list[i], first)
	}
	return list
}

// settledReadingsTogether bounds the readings in an answer about several settlements.
const settledReadingsTogether = 1_000

// SettledTogether answers [api.GetSettledTogether], for a walk through many settlements. The first one that fails or does
// not fit ends the list: the reads of a single settlement have the reason, and pages.
func SettledTogether(s State, reader rights.Reader, in *SettlementListInput) (out api.SettledTogether, err error) {
	out = api.SettledTogether{Facts: s.Facts(), Settlements: []api.Settlement{}, Commands: []api.SignedCommand{}}
	numbers, err := in.numbers()
	if err != nil {
		return out, err
	}
	page := api.Readings{Readings: []api.Reading{}}
	ends := []int{0} // the number of readings of the first settlements
	for _, number := range numbers {
		set, err := Settlement(s, reader, &NumberedInput{Market: in.Market, Number: number})
		if err != nil || len(page.Readings)+int(set.Readings) > settledReadingsTogether {
			break
		}
		s.OweRows(RowsPerText * (len(set.Receipts) + len(set.Notices) + int(set.Readings)))
		page.Readings = append(page.Readings, citedBy(set.Settlement)...)
		ends = append(ends, len(page.Readings))
		out.Settlements = append(out.Settlements, withoutTexts(set.Settlement))
	}
	if err := addSignedPage(s, reader, &page, numberOf); err != nil {
		return out, err
	}
	whole, _ := slices.BinarySearch(ends[1:], len(page.Readings)+1)
	out.Settlements = out.Settlements[:whole]
	out.Readings = page.Readings[:ends[whole]]
	out.Commands = append(out.Commands, page.Commands...)
	return out, nil
}

// withoutTexts returns a settlement with only the places of its receipts.
func withoutTexts(set api.Settlement) api.Settlement {
	for _, list := range [][]api.Receipt{set.Receipts, set.Notices} {
		for i := range list {
			list[i].Body = nil
		}
	}
	set.Covers = nil
	return set
}

func settlementIn(s State, b *fsm.SettlementReceipt, receipts []api.Receipt) api.Settlement {
	out := api.Settlement{
		Market: b.Market, Number: api.Uint64(b.Settlement), Status: b.Status,
		Meter: b.Meter, Provider: b.Provider, Payer: b.Payer, Asset: b.Asset,
		Readings: api.Uint64(b.Readings.Count), FirstReading: api.Uint64(b.Readings.From), LastReading: api.Uint64(b.Readings.To),
		ExcludedBefore: api.Uint64(b.ExcludedBefore), ExcludedAfter: api.Uint64(b.ExcludedAfter),
		FromRegister: new(api.Uint64(b.FromRegister)), ToRegister: new(api.Uint64(b.ToRegister)), Delta: new(api.Uint64(b.Delta)),
		FromMeasuredAt: b.FromMeasuredAt, ToMeasuredAt: b.ToMeasuredAt, UnitPrice: new(api.Uint64(b.UnitPrice)),
		Gross: b.Gross.String(), Fee: b.Fee.String(), Net: b.Net.String(),
		Rehearsal: b.Status == fsm.StatusRehearsal, Height: new(api.Uint64(b.Height)), Receipts: receipts, Restores: api.Uint64(b.Restores),
		MeanPrice: s.Oracle().Series(b.Market).Governs(b.ToMeasuredAt),
	}
	if b.ReleaseHeight > 0 {
		out.ReleaseHeight = new(api.Uint64(b.ReleaseHeight))
	}
	return out
}

// statusReleased is the status of a settlement whose dispute window is over.
const statusReleased = "released"

// SettlementListInput selects several settlements of a market.
type SettlementListInput struct {
	Input
	Market      string `path:"market" maxLength:"64"`
	Settlements string `query:"settlements" required:"true" maxLength:"5376" pattern:"^[0-9]+(,[0-9]+)*$" doc:"up to 256 numbers, separated by commas" example:"1,2"`
}

func (in *SettlementListInput) numbers() ([]string, error) {
	numbers := strings.Split(in.Settlements, ",")
	if len(numbers) > oracle.MaxCorrectionRows {
		return nil, Malformed("settlements", fmt.Errorf("want at most %d numbers", oracle.MaxCorrectionRows))
	}
	return numbers, nil
}

type settledEvidenceInput struct {
	SettlementListInput
	After uint64 `query:"after" doc:"next from the previous page; absent for the first page"`
}

// SettledEvidence answers [api.GetSettledEvidence]. The signers of a correction compare its rows with it.
func SettledEvidence(ctx context.Context, s State, r rights.Reader, in *settledEvidenceInput) (api.SettledEvidence, error) {
	out := api.SettledEvidence{Page: api.Page{Facts: s.Facts()}}
	numbers, err := in.numbers()
	if err != nil {
		return out, err
	}
	var leaves []uint64
	for _, number := range numbers {
		more, err := readableLeaves(s, r, fsm.NumberKey(in.Market, ParseNumber(number)))
		if err != nil {
			return out, err
		}
		leaves = append(leaves, slices.DeleteFunc(more, func(leaf uint64) bool { return leaf <= in.After })...)
	}
	leaves = slices.Compact(slices.Sorted(slices.Values(leaves)))
	if len(leaves) == 0 {
		return out, nil
	}
	if len(leaves) > evidenceLeaves {
		leaves = leaves[:evidenceLeaves]
		out.Next = Decimal(leaves[evidenceLeaves-1])
	}
	bundle, err := BundleOf(ctx, s, leaves)
	out.Bundle = &bundle
	return out, err
}

// readableLeaves returns the leaves of the receipts about a settlement, as far as the reader may read them.
func readableLeaves(s State, r rights.Reader, settlement string) (leaves []uint64, err error) {
	receipts, err := ReceiptsAbout(s, fsm.RefSettlement, settlement)
	if err != nil {
		return nil, err
	}
	s.OweRows(1 + receiptRows*len(receipts))
	for _, f := range receipts {
		readable, err := r.ReadsReceipt(s.Node, s.View, f.Body)
		if err != nil {
			return nil, err
		}
		if readable {
			leaves = append(leaves, uint64(f.Shown.Leaf))
		}
	}
	return leaves, nil
}

// historyOf returns the history of a settlement and its receipts, without those of corrections that contradict it.
func historyOf(s State, settlement string) (history claim.History, receipts []Found, err error) {
	all, err := ReceiptsAbout(s, fsm.RefSettlement, settlement)
	for _, f := range all {
		if history.Add(f.Body) {
			receipts = append(receipts, f)
		}
	}
	return history, receipts, err
}
