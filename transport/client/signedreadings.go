package client

import (
	"errors"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

// useSignedValues replaces the values of the readings in an answer by those in the commands that
// submitted them. A command's identity is its hash, which the committee has with the number of each
// reading. So the signatures need no check here: the committee has made it.
func useSignedValues(page *api.Readings, market string) error {
	signed := make(map[string][]fsm.SignedReading, len(page.Commands)) // by identity of the command
	for i, s := range page.Commands {
		c, err := receipt.ParseCommand(s.Signed)
		if err != nil {
			return fmt.Errorf("%w: signed command %d: %w", ErrFalseAnswer, i, err)
		}
		signed[c.Identity().String()] = c.Readings()
	}
	for i := range page.Readings {
		r := &page.Readings[i]
		if err := useSignedValue(r, signed[r.Command], market); err != nil {
			return fmt.Errorf("%w: reading %d: %w", ErrFalseAnswer, r.Number, err)
		}
	}
	return nil
}

// useSignedValue replaces the values of a reading by those that its provider signed.
func useSignedValue(r *api.Reading, signed []fsm.SignedReading, market string) error {
	if r.Position < 0 || r.Position >= len(signed) {
		return errors.New("the response has no signed command with it")
	}
	b := signed[r.Position]
	if id := b.Identity.String(); id != r.Identity {
		return fmt.Errorf("its identity is %s, but that in its signed command is %s", r.Identity, id)
	}
	return useValues(r, &b, market)
}

func useValues(r *api.Reading, b *fsm.SignedReading, market string) error {
	if b.Market != market || r.Market != market {
		return fmt.Errorf("it belongs to market %s", b.Market)
	}
	r.Meter, r.Register, r.MeasuredAt, r.IssuedAt = b.Meter, (*api.Uint64)(&b.Register), b.MeasuredAt, b.IssuedAt
	r.ClockSync, r.MeterStatus = b.Quality.ClockSync, b.Quality.MeterStatus
	return nil
}

// checkOrder checks that the numbers of readings ascend, after a first one.
func checkOrder(readings []api.Reading, after uint64) error {
	for i := range readings {
		number := uint64(readings[i].Number)
		if number <= after {
			return fmt.Errorf("%w: reading %d comes after reading %d", ErrFalseAnswer, number, after)
		}
		after = number
	}
	return nil
}
