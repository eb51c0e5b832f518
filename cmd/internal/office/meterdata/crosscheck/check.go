package crosscheck

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intervals"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Request is a file to compare with one market.
type Request struct {
	Market string
	Series map[string]intervals.Series // by the ID of the meter in the cluster
	// TolerancePpm and LeastKWh are the two parts of the [Tolerance]. LeastKWh has digits with at most one point.
	TolerancePpm uint64
	LeastKWh     string
	// CountedStatus has further quality words of values that were measured.
	CountedStatus []string
}

// Report is the result of a check.
type Report struct {
	Meters    map[string]Result // the meters of the file that are in the market, as far as the key may read them
	Unchecked []string          // the other meters with held settlements, in order
	Reader    string            // the owner of the key
	// OpenByReader is the number of open disputes in this market that the reader has opened. It is counted only if
	// a meter has a surplus or excluded units.
	OpenByReader int
}

// Result is the comparison of a registered meter.
type Result struct {
	Terms api.Meter
	Comparison
}

// checked is a meter during a check.
type checked struct {
	terms       api.Meter
	file        measurement
	prices      *pricing // nil in a market without a series
	tolerance   Tolerance
	settlements []settlement
}

func (m *checked) result() Result {
	return Result{Terms: m.terms, Comparison: compare(m.settlements, m.file, m.prices, m.tolerance)}
}

// needsHistory reports whether disputes, released settlements and the times of readings can change the result. They matter
// only for a surplus or excluded units, so most meters need no further read.
func (r Result) needsHistory() bool { return r.hasSurplus() || r.Excluded > 0 || r.Unearned > 0 }

// Check compares a file with the held settlements of its meters. It only reads.
func Check(ctx context.Context, node *client.Client, request Request) (Report, error) {
	market, known, err := narrow.Market(ctx, node, request.Market)
	if err != nil {
		return Report{}, err
	}
	if !known {
		return Report{}, fmt.Errorf("the cluster has no market %s; tallyvault market list shows them", request.Market)
	}
	meters, err := request.meters(ctx, node)
	if err != nil {
		return Report{}, err
	}
	held, err := readHeld(ctx, node, market)
	if err != nil {
		return Report{}, err
	}
	reader, err := client.Read(ctx, node, api.GetReader, nil)
	if err != nil {
		return Report{}, fmt.Errorf("reading the owner of the key: %w", err)
	}
	report := Report{Meters: map[string]Result{}, Reader: reader.Principal}
	report.Unchecked = slices.DeleteFunc(slices.Sorted(maps.Keys(held)), func(id string) bool { return meters[id] != nil })
	for id, m := range meters {
		m.settlements = held[id]
	}
	if err := addPrices(ctx, node, market, meters); err != nil {
		return Report{}, err
	}
	var suspects []*checked
	for id, m := range meters {
		result := m.result()
		report.Meters[id] = result
		if result.needsHistory() {
			suspects = append(suspects, m)
		}
	}
	if len(suspects) == 0 {
		return report, nil
	}
	if report.OpenByReader, err = addDisputes(ctx, node, request.Market, report.Reader, suspects); err != nil {
		return Report{}, err
	}
	results, err := narrow.Each(ctx, suspects, func(ctx context.Context, m *checked) (Result, error) {
		if result := m.result(); !result.needsHistory() {
			return result, nil
		}
		err := m.addHistory(ctx, node, market)
		return m.result(), err
	})
	for _, result := range results {
		report.Meters[result.Terms.Meter] = result
	}
	return report, err
}

// meters returns the meters of the file that are in the market.
func (r Request) meters(ctx context.Context, node *client.Client) (map[string]*checked, error) {
	registered, err := narrow.Meters(ctx, node, slices.Collect(maps.Keys(r.Series)))
	if err != nil {
		return nil, err
	}
	meters := map[string]*checked{}
	for id, terms := range registered {
		if terms.Market != r.Market {
			continue
		}
		m := &checked{terms: terms}
		if m.file, err = newMeasurement(r.Series[id], terms, r.CountedStatus); err != nil {
			return nil, err
		}
		if m.tolerance, err = r.toleranceOf(terms); err != nil {
			return nil, err
		}
		meters[id] = m
	}
	return meters, nil
}

func (r Request) toleranceOf(terms api.Meter) (Tolerance, error) {
	decimals, err := intake.Decimals(terms.Unit, terms.Decimals)
	if err != nil {
		return Tolerance{}, err
	}
	whole, _, _ := strings.Cut(unit.Shift(r.LeastKWh, decimals), ".")
	units, err := strconv.ParseUint(whole, 10, 64)
	if err != nil {
		return Tolerance{}, errors.New("the smallest surplus is too large for a register")
	}
	// The file's sums are rounded down to whole register units, and so is the meter's register.
	return Tolerance{Ppm: r.TolerancePpm, Units: max(units, 1)}, nil
}
