package query

import (
	"math"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// ReadingsInput selects open readings.
type ReadingsInput struct {
	Input
	MeterFilter
	Market  string `query:"market" required:"true" maxLength:"64"`
	Meter   string `query:"meter" maxLength:"64" doc:"only readings of this meter, in order of measurement; wait does not apply"`
	Through string `query:"through" maxLength:"7" doc:"omit the readings that were measured after this month, unless they have a vote" example:"2026-11"`
	After   uint64 `query:"after" doc:"only readings with a higher number; with meter, only readings measured later than this unix ms"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	Signed  bool   `query:"signed" doc:"add the signed commands of the readings, so that an oracle need not believe this node"`
	Brief   bool   `query:"brief" doc:"omit the values that the signed commands contain, the weight of the votes, and those of others"`
	Wait    int    `query:"wait" minimum:"0" maximum:"30" doc:"how many seconds to wait for a reading if there is none"`
}

// position returns the position behind a reading, as a value of after. Readings of a meter are in
// order of measurement, and no two of them have the same time.
func (in *ReadingsInput) position(r api.Reading) string {
	if in.Meter != "" {
		return Decimal(uint64(r.MeasuredAt))
	}
	return numberOf(r)
}

func numberOf(r api.Reading) string { return Decimal(uint64(r.Number)) }

// Complete adds the signed commands to a page of [Readings] and shortens it, if the input selects that.
func (in *ReadingsInput) Complete(s State, r rights.Reader, out *api.Readings) error {
	if in.Signed {
		s.OweRows(RowsPerText * len(out.Readings))
		if err := addSignedPage(s, r, out, in.position); err != nil {
			return err
		}
	}
	if in.Brief {
		shortenReadings(out.Readings, r)
	}
	return nil
}

// shortenReadings removes the values that the signed commands contain, the weight of the votes, and
// the votes of others. Agents of oracles read so many readings that a shorter page saves much of
// their time.
func shortenReadings(list []api.Reading, reader rights.Reader) {
	for i, r := range list {
		list[i] = api.Reading{
			Market: r.Market, Number: r.Number, Identity: r.Identity, Status: r.Status, AcceptedAt: r.AcceptedAt, Base: r.Base,
			Votes:   slices.DeleteFunc(r.Votes, func(v api.Vote) bool { return v.Oracle != reader.Principal }),
			Command: r.Command, Position: r.Position, Text: r.Text,
		}
	}
}

// Readings lists the open readings that the reader may read.
func Readings(s State, reader rights.Reader, in *ReadingsInput) (api.Readings, error) {
	out := api.Readings{Last: api.Uint64(s.Oracle().LastNumber(in.Market))}
	through, err := optionalMonth("through", in.Through)
	if err != nil {
		return out, err
	}
	p := listOf(s, &out.Page, &out.Readings, in.Limit)
	whole := reader.ReadsMarket(s.View, in.Market)
	yield := func(r oracle.Reading) bool {
		if r.Market != in.Market {
			return true
		}
		if isUnvotedAfter(r, through) || !whole && !reader.ReadsMeter(s.View, r.Meter) {
			return p.skip()
		}
		shown := LiveReading(s, r)
		return p.add(in.position(shown), shown)
	}
	switch {
	case in.Meter != "" && in.Meters != "":
		return out, errMeterAndMeters()
	case in.Meters != "":
		readingsOfMeters(s, reader, in, yield)
	case in.Meter != "" && in.After > 0:
		s.Oracle().LiveReadingsOfMeter(in.Meter, int64(min(in.After, math.MaxInt64-1))+1, yield)
	case in.Meter != "":
		s.Oracle().LiveReadingsOfMeter(in.Meter, 0, yield)
	default:
		s.Oracle().LiveReadings(in.Market, in.After, yield)
	}
	s.OweRows(p.skipped)
	return out, nil
}

// isUnvotedAfter reports whether a reading has no vote and was measured after a month, which may be 0 for none.
func isUnvotedAfter(r oracle.Reading, month claim.Month) bool {
	return month != 0 && r.Accept|r.Reject == 0 && claim.MonthOf(r.MeasuredAt) > month
}

// readingsOfMeters yields the open readings of the selected meters by number. It examines no other meter's, and none
// that the reader may not read, so its price reveals nothing about them.
func readingsOfMeters(s State, reader rights.Reader, in *ReadingsInput, yield func(oracle.Reading) bool) {
	var numbers []uint64
	examined := 0
	for _, id := range in.ids() {
		examined++
		if !reader.ReadsMeter(s.View, id) {
			continue
		}
		s.Oracle().LiveReadingsOfMeter(id, 0, func(r oracle.Reading) bool {
			examined++
			if r.Market == in.Market && r.Number > in.After {
				numbers = append(numbers, r.Number)
			}
			return true
		})
	}
	s.OweRows(examined)
	slices.Sort(numbers)
	for _, number := range numbers {
		if r, open := s.Oracle().Reading(in.Market, number); open && !yield(r) {
			return
		}
	}
}

// LiveReading describes an open reading.
func LiveReading(s State, r oracle.Reading) api.Reading {
	accept, reject, total, required := s.Oracle().Tally(r)
	meter, _ := s.Oracle().Meter(r.Meter)
	votes, awaits := votesOn(s, r)
	return api.Reading{
		Market: r.Market, Number: api.Uint64(r.Number), Identity: r.Identity.String(), Status: r.State.String(),
		Meter: r.Meter, Register: new(api.Uint64(r.Register)), MeasuredAt: r.MeasuredAt, IssuedAt: r.IssuedAt,
		ClockSync: r.Quality.ClockSync, MeterStatus: r.Quality.MeterStatus,
		AcceptedAt: r.AcceptedAt, AcceptedHeight: new(api.Uint64(r.AcceptedHeight)), Base: baseOf(meter),
		Votes: votes, Awaits: awaits,
		Tally: &api.Tally{Accept: api.Uint64(accept), Reject: api.Uint64(reject), Total: api.Uint64(total), Required: api.Uint64(required)},
	}
}

// votesOn lists the first vote of each oracle, and the other oracles if there is one. A restarted oracle finds its
// earlier votes here.
func votesOn(s State, r oracle.Reading) (votes []api.Vote, awaits []string) {
	electorate, ok := s.Oracle().Electorate(r.Market, r.Electorate)
	if !ok || r.Accept|r.Reject == 0 {
		return nil, nil
	}
	for i, member := range electorate.Members {
		switch bit := uint64(1) << i; {
		case r.Accept&bit != 0:
			votes = append(votes, api.Vote{Oracle: member.Oracle, Vote: "accept"})
		case r.Reject&bit != 0:
			votes = append(votes, api.Vote{Oracle: member.Oracle, Vote: "reject"})
		default:
			awaits = append(awaits, member.Oracle)
		}
	}
	return votes, awaits
}

func Reading(s State, reader rights.Reader, in *NumberedInput) (api.OneReading, error) {
	out := api.OneReading{Facts: s.Facts()}
	if r, ok := s.Oracle().Reading(in.Market, in.number()); ok {
		if !reader.ReadsMeter(s.View, r.Meter) {
			return out, Missing(oracle.KindReading, in.key())
		}
		out.Reading = LiveReading(s, r)
	} else {
		closed, err := ClosedReading(s, reader, in.Market, in.number())
		if err != nil {
			return out, err
		}
		out.Reading, out.Final = closed, closed.Receipt != nil && closed.Receipt.Final
	}
	_, err := FindSubmission(s, &out.Reading)
	return out, err
}

// ClosedReading describes a closed reading from the receipt that closed it. A credited reading
// has none until it is settled.
func ClosedReading(s State, reader rights.Reader, market string, number uint64) (api.Reading, error) {
	out := api.Reading{Market: market, Number: api.Uint64(number)}
	if id, ok := s.Oracle().Identity(market, number); ok {
		out.Identity = id.String()
	}
	receipts, err := ReceiptsAbout(s, fsm.RefReading, fsm.NumberKey(market, number))
	if err != nil {
		return api.Reading{}, err
	}
	for _, r := range receipts {
		switch b := r.Body.(type) {
		case *fsm.ReadingReceipt:
			out.Identity, out.Status, out.Reason = b.Identity.String(), b.Status, b.Reason
			out.Cause = causeOf(s, b)
			out.Meter, out.Register, out.MeasuredAt = b.Meter, new(api.Uint64(b.Register)), b.MeasuredAt
		case *fsm.SettlementReceipt:
			if r, err = newestOf(s, b, r); err != nil {
				return api.Reading{}, err
			}
			describeSettled(&out, b)
		default:
			continue // evidence about its votes, which did not close it
		}
		out.Receipt = &r.Shown
	}
	if r, m, credited := s.Oracle().CreditedReading(market, number); credited {
		describeCredited(&out, r, m)
	}
	if out.Meter == "" || !reader.ReadsMeter(s.View, out.Meter) {
		return api.Reading{}, Missing(oracle.KindReading, fsm.NumberKey(market, number))
	}
	return out, nil
}

// describeCredited describes a reading that waits for its settlement.
func describeCredited(out *api.Reading, r oracle.CreditedReading, m oracle.Meter) {
	out.Status, out.Meter, out.SettlesHeight = "credited", m.ID, new(api.Uint64(m.Span.Settles))
	out.Excluded, out.ExcludedFor = api.Uint64(r.Excluded), r.Reason
}

// newestOf returns the newest receipt about the money of a settlement, given its first one. A
// settlement whose payer lacked money has two.
func newestOf(s State, b *fsm.SettlementReceipt, first Found) (Found, error) {
	if b.Status != fsm.StatusReceivable {
		return first, nil
	}
	receipts, err := ReceiptsAbout(s, fsm.RefSettlement, fsm.NumberKey(b.Market, b.Settlement))
	for _, r := range receipts {
		if _, same := r.Body.(*fsm.SettlementReceipt); same {
			first = r
		}
	}
	return first, err
}

// describeSettled adds to a reading what its settlement's first receipt states about it.
func describeSettled(r *api.Reading, b *fsm.SettlementReceipt) {
	r.Status, r.Meter = "settled", b.Meter
	if b.Readings.Count == 1 {
		r.Register, r.MeasuredAt = new(api.Uint64(b.ToRegister)), b.ToMeasuredAt
	}
	for _, cited := range b.Readings.List {
		if cited.Number != uint64(r.Number) {
			continue
		}
		r.Identity, r.Excluded, r.ExcludedFor = cited.Identity.String(), api.Uint64(cited.Excluded), cited.Reason
		r.AcceptedBy = acceptedBy(b, cited)
	}
}
