package fund

import (
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/fund/claimfile"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
)

// NewHouses returns the sheet with which the admins register the connected houses that a company's sheet has and the
// cluster lacks. It has only their ids. Without such houses it has no rows. It needs the answers Agreement and Meters.
func NewHouses(a Answers, file claimfile.File, month claim.Month) table.Sheet {
	s := newSubmission(a, month)
	market, from := s.marketOfHouses(a.Agreement.Lines)
	out, listed := table.Sheet{Numbers: []string{"capacity", "decimals", "start", "highest"}}, map[string]bool{}
	for _, u := range file.Unknown {
		id, err := intervals.MeterID(u.Name)
		_, known := a.Meters[id]
		if err != nil || known || listed[id] {
			continue
		}
		if u.IsHouse && s.damageOf(u.Name) == "" {
			listed[id] = true
			out.Rows = append(out.Rows, []string{id, market, s.name.Provider, s.name.Payer, "1", "1h", "0", from, "0", "1"})
		}
	}
	if len(out.Rows) > 0 {
		titles := []string{"meter", "market", "provider", "payer", "capacity", "interval", "decimals", "counts from", "start", "highest"}
		out.Rows = slices.Insert(out.Rows, 0, titles)
	}
	return out
}

// marketOfHouses returns the only market of the agreement that counts no energy, or "" for the admins to fill in.
// from is the first instant of the month that its lines cover.
func (s *submission) marketOfHouses(lines []api.AgreementLine) (market, from string) {
	lines = slices.DeleteFunc(slices.Clone(lines), func(l api.AgreementLine) bool { return ShownUnit(l.Unit) == unit.KWh })
	begins := (s.name.Month - 1).End()
	if len(lines) > 0 && lines[0].Market == lines[len(lines)-1].Market { // they are in order of market and time
		market = lines[0].Market
		if lines[0].From < s.name.Month.End() {
			begins = max(begins, lines[0].From)
		}
	}
	if begins == claim.NearestMidnight(begins) {
		return market, time.UnixMilli(begins).UTC().Format(time.DateOnly)
	}
	return market, time.UnixMilli(begins).UTC().Format(time.RFC3339Nano)
}
