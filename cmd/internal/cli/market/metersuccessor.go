package market

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/review"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// move is a meter with its successor.
type move struct {
	old       api.Meter
	until     int64
	successor fsm.MeterChange
	done      bool
	from, to  api.Market // of the meter and of its successor
}

func (m move) retirement() []fsm.MeterChange {
	return []fsm.MeterChange{{Meter: m.old.Meter, Until: &m.until}}
}

// succession registers the successor, and ends the old meter just after its base. A late reading from before the retirement
// would otherwise be paid on both. If one was credited meanwhile, the cluster refuses both rows.
func (m move) succession() []fsm.MeterChange {
	return []fsm.MeterChange{{Meter: m.old.Meter, Until: new(review.MovedEnd(m.old))}, m.successor}
}

// moves plans the move of every listed meter.
func (s meterState) moves(c *cli.Context, node *client.Client, l meterList) (moves []move, err error) {
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, r := range l.rows {
		r.cells["successor"] = cmp.Or(r.cells["successor"], r.cells["meter"]+"."+cmp.Or(r.cells["to market"], r.cells["to provider"], r.cells["to payer"]))
		ids = append(ids, r.cells["successor"])
	}
	taken, err := readMetersNamed(c, node, ids)
	if err != nil {
		return nil, err
	}
	toSign, planned := timeToSign(c, g).Milliseconds(), map[string]bool{}
	if signing.ModeOf(c).Submit {
		toSign = 0
	}
	err = l.each(func(r listedMeter) error {
		r.cells["decimals"], r.cells["until"] = c.String("decimals"), c.String("until")
		id := r.cells["successor"]
		m, err := s.move(r, taken[id], toSign)
		if err == nil && planned[id] {
			err = fmt.Errorf("two meters cannot have the successor %s", id)
		}
		if err == nil && !m.done {
			err = m.checkLosses(c, s.calendar.Now.UnixMilli())
		}
		moves, planned[id] = append(moves, m), true
		return err
	})
	return moves, err
}

// checkLosses refuses a move that takes units from the old parties, unless a flag allows it. Before its end, a meter can still send.
func (m move) checkLosses(c *cli.Context, now int64) error {
	if m.old.Waiting > 0 && !c.Bool("drop-waiting") {
		return fmt.Errorf("meter %s has %s that wait for room below a ceiling, and are never paid after a move. "+
			"Raise the ceiling and let a reading claim them, or forfeit them with --drop-waiting", m.old.Meter, review.QuantityOf(m.old, m.old.Waiting))
	}
	if gap := review.HandoverGap(m.old, m.successor, m.until); gap != "" && m.until <= now && !c.Bool("no-handover") {
		return fmt.Errorf("%s. Send a reading of its end first, or pass --no-handover", gap)
	}
	return nil
}

// move plans one move. there is the meter with the id of the successor, or empty. toSign is the time that signatures take.
func (s meterState) move(r listedMeter, there api.Meter, toSign int64) (m move, err error) {
	if m.old, err = s.meter(r); err != nil {
		return m, err
	}
	old := m.old
	if old.Base == nil {
		return m, fmt.Errorf("meter %s has no reading yet, so it needs no successor: tallyvault meter set --help", phrase.Quote(old.Meter))
	}
	market, err := s.market(cmp.Or(r.cells["to market"], old.Market))
	if err != nil {
		return m, err
	}
	terms := map[string]string{"market": market.Market, "provider": cmp.Or(r.cells["to provider"], old.Provider), "payer": cmp.Or(r.cells["to payer"], old.Payer)}
	has := func(m api.Meter) bool {
		return maps.Equal(terms, map[string]string{"market": m.Market, "provider": m.Provider, "payer": m.Payer})
	}
	switch moved := old.Until == review.MovedEnd(old); {
	case moved && has(there) && there.CountsFrom == old.Base.MeasuredAt:
		return move{done: true}, nil
	case moved:
		return m, fmt.Errorf("meter %s was moved already. A second successor would be paid for the same units, so move the first one", old.Meter)
	case has(old) && r.cells["decimals"] == "":
		return m, errors.New("the successor would have the same terms: pass --to-market, --to-provider, --to-payer or --decimals")
	case there.Meter != "":
		return m, fmt.Errorf("meter %s exists already: name another --successor", there.Meter)
	}
	m.to = market
	if m.from, err = s.market(old.Market); err != nil {
		return m, err
	}
	if m.until, err = s.untilOf(old, r.cells["until"], toSign); err != nil {
		return m, err
	}
	terms["meter"], terms["decimals"] = r.cells["successor"], r.cells["decimals"]
	m.successor, err = s.successorOf(old, terms, market.Unit)
	return m, err
}

// untilOf returns the time at which a move retires a meter. It never postpones an end, so a second run keeps that of the first.
func (s meterState) untilOf(m api.Meter, typed string, toSign int64) (until int64, err error) {
	now := s.calendar.Now
	if until = endOf(m, now); now.UnixMilli()-m.Base.MeasuredAt < 2*m.IntervalMs {
		until += toSign // a reading that is credited before the last signature would make the command fail
	}
	if typed != "" {
		if until, err = s.calendar.End(typed); err != nil {
			return 0, fmt.Errorf("until %.40q: %w", typed, err)
		}
	}
	until = min(until, cmp.Or(m.Until, until))
	return until, review.MeterRefusal(fsm.MeterChange{Meter: m.Meter, Until: &until}, m)
}

// successorOf returns the meter that goes on from the last register of another one. Waiting units are below that register.
func (s meterState) successorOf(old api.Meter, terms map[string]string, counted string) (ch fsm.MeterChange, err error) {
	if terms["decimals"] == "" {
		if terms["decimals"], err = sameSteps(old, counted); err != nil {
			return ch, err
		}
	}
	terms["start"], terms["interval"] = carried(old, old.Base.Register+old.Waiting, counted), strconv.FormatInt(old.IntervalMs, 10)+"ms"
	if ch, err = parseTerms(listedMeter{cells: terms}, counted, &entered.Calendar{}); err != nil {
		return ch, fmt.Errorf("the successor of meter %s: %w", old.Meter, err)
	}
	err = carryOver(&ch, old, counted)
	ch.CountsFrom, ch.Highest = &old.Base.MeasuredAt, review.Unless(ch.Highest, 0)
	return ch, err
}
