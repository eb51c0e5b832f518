package crosscheck

import (
	"context"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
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
	return nil
}

// addLate marks the late units that the file cannot show. The time before the meter's baseline has no settlement, so it
// gets an empty one, whose shortfall late units can make up.
func (m *checked) addLate(late []intake.LateUnits) {
	first := settlement{from: m.terms.RebasedAt, to: m.terms.RebasedAt}
	for _, l := range late {
		omission := m.file.omission(l.From, l.To)
		at := slices.IndexFunc(m.settlements, func(s settlement) bool { return !s.restores && s.from < l.At && l.At <= s.to })
		switch {
		case at < 0:
		case omission != nil:
			s := &m.settlements[at]
			omission.Settlement = s.number
			s.unverified, s.lateOmission = s.unverified+l.Units, omission
		case l.From >= m.terms.CountsFrom:
			first.from = min(first.from, l.From)
		}
	}
	isCounted := slices.ContainsFunc(m.settlements, func(s settlement) bool { return s.from < first.to }) // before an exchange
	if first.from < first.to && !isCounted {
		m.settlements = append(m.settlements, first)
	}
}
