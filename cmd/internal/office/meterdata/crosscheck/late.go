package crosscheck

import (
	"context"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// addHistory adds the released settlements in which the meter may have fallen behind: those from which it could still
// catch up, and those of the times that its late units belong to.
func (m *checked) addHistory(ctx context.Context, node *client.Client, market api.Market) error {
	ledger, err := intake.ReadLedger(ctx, node, market, m.terms, m.settlements[0].from)
	if err != nil && !narrow.IsRefusedFilter(err) { // no import adds units through a node that lacks the details
		return err
	}
	late, since := ledger.Late(), m.settlements[0].from-market.MaxGapMs
	for _, l := range late {
		since = min(since, l.From)
	}
	if len(late) > 0 { // released ones may have some of those units already
		if ledger, err = intake.ReadLedger(ctx, node, market, m.terms, max(since, m.file.start())); err != nil {
			return err
		}
	}
	if err := m.addReleased(ctx, node, since); err != nil {
		return err
	}
	m.addLate(ledger.Late())
	if m.prices == nil {
		return nil
	}
	m.prices.readings, err = intake.SettledTimes(ctx, node, m.terms.Meter, max(since, m.file.start()))
	return err
}

// addLate enters late units. They are only the provider's statement, so impossible ones stay ordinary units.
func (m *checked) addLate(late []intake.LateUnits) {
	late = slices.DeleteFunc(late, func(l intake.LateUnits) bool {
		return l.From < m.terms.CountsFrom || l.Units > oracle.MostUnits(uint64(m.terms.Capacity), l.To-l.From, l.To-l.From)
	})
	isCounted := slices.ContainsFunc(m.settlements, func(s settlement) bool { return s.from < m.terms.RebasedAt }) // before an exchange
	first := settlement{from: m.terms.RebasedAt, to: m.terms.RebasedAt}
	var beforeBaseline uint64
	for _, l := range late {
		isBefore, to := l.From < first.to && !isCounted, l.To
		if isBefore {
			to = max(to, first.to)
		}
		at := slices.IndexFunc(m.settlements, func(s settlement) bool { return !s.restores && s.from < l.At && l.At <= s.to })
		switch {
		case at < 0:
		case m.file.omission(l.From, to) != nil:
			m.settlements[at].addUnverified(l.Units, l.From, to)
		case isBefore:
			first.from, beforeBaseline = min(first.from, l.From), beforeBaseline+l.Units
		}
	}
	// The time before the baseline has no settlement. It gets one that lacks just what the late units make up for.
	if beforeBaseline > 0 {
		first.units = minus(m.file.at(first.to).most-m.file.at(first.from).least, beforeBaseline)
		m.settlements = append(m.settlements, first)
	}
}

// addUnverified sets aside late units of a time that the file has not measured.
func (s *settlement) addUnverified(units uint64, from, to int64) {
	if s.lateOmission == nil {
		s.lateOmission = &Omission{Settlement: s.number, Reason: LateUnits, From: from, To: to}
	}
	s.lateOmission.From, s.lateOmission.To = min(s.lateOmission.From, from), max(s.lateOmission.To, to)
	s.unverified += units
}
