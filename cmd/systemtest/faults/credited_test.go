//go:build system && linux

package faults

import (
	"context"
	"errors"
	"fmt"

	"github.com/tallyvault/tallyvault/cluster/journal"
	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// checkUndecided checks that nothing of the jump is credited while an oracle is silent. The
// others disagree on excluded units, and it could lower them.
func (s *season) checkUndecided() {
	s.t.Helper()
	all, err := s.meters()
	if err != nil {
		s.t.Fatal(err)
	}
	if base := all[doubted].Base; base.MeasuredAt >= s.since.Add(doubtFrom*quarterHour).UnixMilli() {
		s.t.Errorf("meter %s has the base %+v, although an oracle is silent that could change its excluded units", doubted, base)
	}
}

// awaitSettled waits until no reading is open and none waits for its settlement.
func (s *season) awaitSettled() {
	s.t.Helper()
	rig.AwaitWithin(s.t, equalWithin, "all readings are settled", func() error {
		all, err := s.meters()
		for _, m := range all {
			if m.Pending > 0 || m.Span != nil {
				err = errors.Join(err, fmt.Errorf("meter %s has %d open readings and the span %+v", m.Meter, m.Pending, m.Span))
			}
		}
		return err
	})
}

// awaitExpiry waits until the readings that are open now have expired.
func (s *season) awaitExpiry() {
	s.t.Helper()
	expired := uint64(0)
	rig.AwaitWithin(s.t, readyWithin, "readings expire", func() error {
		status, err := s.status(0)
		if height := uint64(status.Height); err == nil && expired == 0 {
			expired = height + shortExpiry + 1
		} else if err == nil && height >= expired {
			return nil
		}
		return errors.Join(err, fmt.Errorf("the height is %d, not %d", status.Height, expired))
	})
}

// meters returns the state of all meters by id.
func (s *season) meters() (map[string]api.Meter, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), answerWithin)
	defer cancel()
	var list api.Meters
	if err := s.watchers[0].Get(ctx, "/v1/meters", nil, &list); err != nil {
		return nil, err
	}
	all := map[string]api.Meter{}
	for _, m := range list.Meters {
		all[m.Meter] = m
	}
	return all, nil
}

// credited is what a journal's settlements say about a meter.
type credited struct {
	units, excluded, remainder uint64
	settlements, readings      uint64
}

// checkJournal adds up the settlements of a journal and compares them with what the meters
// delivered. It uses none of the rules' code.
func (s *season) checkJournal(dir string) error {
	j, err := journal.OpenReadOnly(dir)
	if err != nil {
		return err
	}
	defer j.Close()
	meters, prices, unclear := map[string]*credited{}, map[uint64]int{}, 0
	err = j.Leaves(0, j.Size(), func(_ uint64, leaf []byte) error {
		if leaf[0] != fsm.LeafReceipt {
			return nil
		}
		_, body, err := fsm.ParseReceipt(leaf)
		switch b := body.(type) {
		case *fsm.SettlementReceipt:
			if meters[b.Meter] == nil {
				meters[b.Meter] = &credited{}
			}
			prices[b.UnitPrice]++
			err = errors.Join(meters[b.Meter].add(b), s.checkPrice(b), s.checkPlant(b))
		case *fsm.ReadingReceipt:
			if b.Meter == doubted && b.Reason == string(oracle.UnclearExclusion) {
				unclear++
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	if len(prices) != len(s.tariffs) || unclear == 0 {
		err = fmt.Errorf("settlements have the prices %v, want all of %v; %d readings expired with unclear units, want some", prices, s.tariffs, unclear)
	}
	return errors.Join(err, s.checkUnits(meters), checkVotes(j))
}

// checkVotes checks that no oracle contradicted itself, although one was killed while it voted.
func checkVotes(j *journal.Journal) error {
	votes := 0
	err := j.Outcomes(0, j.OutcomeCount(), func(_ uint64, record []byte) error {
		o, err := fsm.ParseOutcome(record)
		if err != nil {
			return err
		}
		for _, f := range o.Result {
			if f.Name != "equivocations" {
				continue
			}
			if votes++; fmt.Sprint(f.Value) != "0" {
				return fmt.Errorf("leaf %d: an attestation with %v equivocations", o.Leaf, f.Value)
			}
		}
		return nil
	})
	if err == nil && votes == 0 {
		err = errors.New("no attestation states its equivocations")
	}
	return err
}

// add adds a settlement. Its amount must follow from its units, its price and the remainder of
// the settlement before.
func (c *credited) add(b *fsm.SettlementReceipt) error {
	const whole = 1_000 // register units in a unit of the market
	if owed := b.Delta*b.UnitPrice + c.remainder; b.Gross.Lo != owed/whole || b.RemainderAfter != owed%whole {
		return fmt.Errorf("settlement %d of %d units at %d has gross %v and remainder %d, want %d and %d",
			b.Settlement, b.Delta, b.UnitPrice, b.Gross, b.RemainderAfter, owed/whole, owed%whole)
	}
	c.units, c.excluded, c.remainder = c.units+b.Delta, b.ExcludedAfter, b.RemainderAfter
	c.settlements, c.readings = c.settlements+1, c.readings+b.Readings.Count
	return nil
}

// checkPlant checks that a plant was never credited more or less than it had delivered, not even
// for a while.
func (s *season) checkPlant(b *fsm.SettlementReceipt) error {
	for _, p := range plants {
		if p.name != b.Meter {
			continue
		}
		step := (b.ToMeasuredAt - s.since.UnixMilli()) / quarterHour.Milliseconds()
		have, want := b.ToRegister-b.ExcludedAfter, firstRegister+delivered(uint64(step))
		if have+p.lost < want || have > want+p.tolerance {
			return fmt.Errorf("settlement %d of meter %s counts up to %d in step %d, want %d", b.Settlement, b.Meter, have, step, want)
		}
	}
	return nil
}

// checkUnits compares what was credited with what was delivered.
func (s *season) checkUnits(meters map[string]*credited) error {
	var errs []error
	var all credited
	for _, site := range []*site{s.plants, s.online, s.offline, s.exchanged} {
		for i, d := range site.counters {
			least, most := d.units, d.units
			if site == s.plants {
				least, most = least-plants[i].lost, most+plants[i].tolerance
			}
			have := meters[d.name]
			if have == nil || have.units < least || have.units > most {
				errs = append(errs, fmt.Errorf("meter %s: credited %+v, want %d to %d units", d.name, have, least, most))
				continue
			}
			all.units, all.excluded = all.units+have.units, all.excluded+have.excluded
			all.settlements, all.readings = all.settlements+have.settlements, all.readings+have.readings
		}
	}
	s.t.Logf("%d units credited, %d excluded, in %d settlements of %d readings", all.units, all.excluded, all.settlements, all.readings)
	if all.readings == all.settlements {
		errs = append(errs, errors.New("no settlement covers several readings"))
	}
	return errors.Join(errs...)
}
