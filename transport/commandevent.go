package transport

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cluster"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/query"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
)

// commandEvent returns the event of a command, which contains its outcome. A refusal that
// did not use up the nonce gives no event: the same command may have, or still get,
// another outcome.
func (srv *Server) commandEvent(r rights.Reader, f eventFilter, s cluster.ScannedLeaf) (*api.Event, error) {
	keys, err := fsm.FrameKeys(s.Text[1:])
	if err != nil {
		return nil, fmt.Errorf("command in leaf %d: %w", s.Leaf, err)
	}
	v := srv.config.Node.View()
	signers := ownersOf(v, keys)
	if f.provider != "" && !slices.Contains(signers, f.provider) {
		return nil, nil // most commands of a large fleet, whose payloads take long to decode
	}
	command, err := fsm.ParseFrame(s.Text[1:])
	if err != nil {
		return nil, fmt.Errorf("command in leaf %d: %w", s.Leaf, err)
	}
	whole := r.ReadsCommand(v, command)
	if _, many := command.Body().(*fsm.SubmitReadings); !whole && !many {
		return nil, nil
	}
	e := &api.Event{Leaf: api.Uint64(s.Leaf), Signers: signers}
	e.Market, e.Meter = commandSubject(v, command)
	if !f.matchesCommand(command, e) {
		return nil, nil
	}
	o, err := s.Outcome()
	if err != nil || o.Unconsumed {
		return nil, err
	}
	e.Readings = readingsFor(r, f, v, command, o, whole)
	if e.Kind = f.kindOfCommand(command, len(e.Readings), whole); e.Kind == "" {
		return nil, nil
	}
	addOnlyReading(e)
	if whole { // the outcome also concerns the other readings
		outcome := query.OutcomeOf(o, srv.config.Node.FinalSize())
		e.Outcome = &outcome
	}
	return e, nil
}

// ownersOf returns the principals that own some keys.
func ownersOf(v *fsm.View, keys []fsm.KeyID) (owners []string) {
	for _, id := range keys {
		if key, ok := v.Key(id); ok {
			owners = append(owners, key.Principal)
		}
	}
	return owners
}

// matchesCommand reports whether a command concerns the filter's market and meter.
func (f eventFilter) matchesCommand(c *fsm.Command, e *api.Event) bool {
	meter := f.meter == "" || f.meter == e.Meter
	if many, ok := c.Body().(*fsm.SubmitReadings); ok {
		meter = f.readingsIn(many) > 0
	}
	return meter && (f.market == "" || f.market == e.Market)
}

// readingsIn returns how many readings of a submit_readings belong to the filter's meter.
func (f eventFilter) readingsIn(many *fsm.SubmitReadings) (n int) {
	for _, row := range many.Readings {
		if f.meter == "" || f.meter == row.Meter {
			n++
		}
	}
	return n
}

// kindOfCommand returns the kind of a command's event, or "" if the filter does not select it.
// accepted is the number of accepted readings in the event. A submit_readings that was refused in
// part is a reading_accepted, or an outcome if the filter selects only that.
func (f eventFilter) kindOfCommand(c *fsm.Command, accepted int, whole bool) string {
	if accepted > 0 && f.wants(api.EventAccepted) {
		return api.EventAccepted
	}
	other := accepted == 0 // a refusal, or a command without readings
	if many, ok := c.Body().(*fsm.SubmitReadings); ok {
		other = accepted < f.readingsIn(many)
	}
	if other && whole && f.wants(api.EventOutcome) {
		return api.EventOutcome
	}
	return ""
}

// readingsFor returns the readings that a command submitted, as far as the reader may read them
// and the filter selects them. whole means that the reader may read the whole command.
func readingsFor(r rights.Reader, f eventFilter, v *fsm.View, c *fsm.Command, o *fsm.Outcome, whole bool) []api.Reading {
	var list []api.Reading
	for _, b := range c.AcceptedReadings(o) {
		if f.meter != "" && f.meter != b.Meter || !whole && !r.ReadsMeter(v, b.Meter) {
			continue
		}
		shown := api.Reading{
			Market: b.Market, Number: api.Uint64(b.Number), Status: "pending", Meter: b.Meter, Register: new(api.Uint64(b.Register)),
			MeasuredAt: b.MeasuredAt, IssuedAt: b.IssuedAt, ClockSync: b.Quality.ClockSync, MeterStatus: b.Quality.MeterStatus,
			AcceptedAt: o.At, AcceptedHeight: new(api.Uint64(o.Height)),
		}
		query.Submission{Command: c, Reading: b}.Describe(&shown)
		if whole {
			shown.Text = ""
		}
		list = append(list, shown)
	}
	return list
}

// commandSubject returns the market and the meter that a command concerns, if any.
func commandSubject(v *fsm.View, c *fsm.Command) (market, meter string) {
	switch b := c.Body().(type) {
	case *fsm.SubmitReading:
		return b.Market, b.Meter
	case *fsm.SubmitReadings:
		return b.Market, ""
	case *fsm.Attest:
		return b.Market, ""
	case *fsm.AttestPrices:
		return b.Market, ""
	case *fsm.SetPrices:
		return b.Market, ""
	case *fsm.RegisterMeters:
		return b.Market, ""
	case *fsm.SetMarket:
		return b.Market.Market, ""
	case *fsm.RollbackMarket:
		return b.Market, ""
	case *fsm.SetOracleWeight:
		return b.Market, ""
	case *fsm.RebaseMeter:
		m, _ := v.Oracle().Meter(b.Meter)
		return m.Market, b.Meter
	case *fsm.Settle:
		m, _ := v.Oracle().Meter(b.Meter)
		return m.Market, b.Meter
	}
	return "", ""
}
