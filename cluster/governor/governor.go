package governor

import (
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/cluster/statements"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

const (
	hourMs = 60 * 60 * 1_000
	dayMs  = 24 * hourMs
)

// Rules define how epochs are compared.
type Rules struct {
	WindowMs  int64 // length of each of the two times that are compared
	LagMs     int64 // from the end of the second one to the end of the epoch
	Tolerance int64 // change that is still steady, in parts per million
	Enter     int   // epochs in a row without a change after which a market is steady
	Exit      int   // epochs in a row with a change after which it no longer is
}

// Preset returns the rules of every cluster.
func Preset() Rules {
	return Rules{WindowMs: 7 * dayMs, LagMs: 2 * dayMs, Tolerance: 50_000, Enter: 3, Exit: 3}
}

// String explains the rules to people.
func (r Rules) String() string {
	return fmt.Sprintf("After each epoch, the governor compares two consecutive periods of %s. It skips the last %s, whose readings may not be settled yet. "+
		"It compares the price, the providers' margin and the share of readings that were credited. "+
		"A market is steady after %s in a row in which none of them changed by more than %s. It is no longer steady after %s in a row with such a change.",
		phrase.Duration(r.WindowMs), phrase.Duration(r.LagMs), phrase.Count(uint64(r.Enter), "epoch"), phrase.Percent(uint64(r.Tolerance)), phrase.Count(uint64(r.Exit), "epoch"))
}

// Needs is the time from the first measurement of a market to its first judgement.
func (r Rules) Needs() int64 { return 2*r.WindowMs + r.LagMs }

// Figures are the sums of a market, or of all markets.
type Figures struct {
	Epochs []statements.EpochSum // without gaps
	Hours  []statements.Settled  // of measuring, without gaps
	// SeriesStart is the time after which a price series sets the prices of a market, in unix ms. It is 0 without one.
	SeriesStart int64
	markets     []Figures // those in the sums, after With
}

// NewFigures returns sums of 0 for some epochs and hours.
func NewFigures(first uint64, epochs, hours int) Figures {
	var f Figures
	for i := range epochs {
		f.Epochs = append(f.Epochs, statements.NewEpochSum(first+uint64(i)))
	}
	for range hours {
		f.Hours = append(f.Hours, statements.NewSettled())
	}
	return f
}

// Add adds the sums of another market for the same times.
func (f Figures) Add(more Figures) {
	for i := range more.Epochs {
		f.Epochs[i].Add(more.Epochs[i].Settled)
	}
	for i := range more.Hours {
		f.Hours[i].Add(more.Hours[i])
	}
}

// With adds the sums of a market like Add, and keeps its prices apart: a mean price of different units means nothing.
func (f Figures) With(market Figures) Figures {
	if f.Add(market); slices.ContainsFunc(market.Hours, isSettled) {
		f.markets = append(slices.Clip(f.markets), market)
	}
	return f
}

func isSettled(h statements.Settled) bool { return h.Intervals.Sign() > 0 }

// A Judgement is the result for an epoch.
type Judgement struct {
	Epoch uint64
	Sample
	// Known is whether there were two weeks to compare. Until then, From is the time from which on there will
	// be, or 0 if no reading was decided in one of these weeks.
	Known   bool
	From    int64
	Steady  bool     // the state after this epoch
	Streak  int      // epochs in a row that changed, or did not change, as this one
	Changes []Change // beyond the tolerance
	// PriceVaries is whether the price of a market was not compared, because a series sets it.
	PriceVaries bool
}

// Evaluate compares the weeks before each epoch, in the order of the epochs. began has the time at which each of them
// began, and the end of the last one. first is the first hour of the figures.
func Evaluate(f Figures, began []int64, first statements.Hour, r Rules) []Judgement {
	out := make([]Judgement, len(f.Epochs))
	oldest := slices.IndexFunc(f.Hours, isSettled)
	all, markets := newWeeks(f), []*weeks(nil)
	for _, market := range f.markets {
		markets = append(markets, newWeeks(market))
	}
	if len(markets) == 0 {
		markets = append(markets, all)
	}
	steady, streak, unchanged := false, 0, false
	for i, sum := range f.Epochs {
		if out[i] = (Judgement{Epoch: sum.Epoch, Sample: SampleOf(sum.Settled)}); len(markets) > 1 {
			out[i].Price = nil
		}
		end := int((began[i+1]-r.LagMs)/hourMs) - int(first)
		length := int(r.WindowMs / hourMs)
		before, now := all.endAt(end, length)
		if start := end - 2*length; oldest < 0 || oldest > start || !hasReadings(before) || !hasReadings(now) {
			if oldest > start {
				out[i].From = (int64(first)+int64(oldest))*hourMs + r.Needs()
			}
			steady, streak = false, 0
			continue
		}
		var prices []Change
		for _, m := range markets {
			if m.seriesStart != 0 && (int64(first)+int64(end))*hourMs > m.seriesStart {
				out[i].PriceVaries = true
				continue
			}
			before, now := m.endAt(end, length)
			prices = append(prices, compare(Price, meanPrice(before), meanPrice(now), r.Tolerance)...)
		}
		found := append(greatest(prices), shareChanges(before, now, r.Tolerance)...)
		if streak > 0 && unchanged != (len(found) == 0) {
			streak = 0
		}
		streak, unchanged = streak+1, len(found) == 0
		if unchanged && streak >= r.Enter || !unchanged && streak >= r.Exit {
			steady = unchanged
		}
		out[i].Known, out[i].Steady, out[i].Streak, out[i].Changes = true, steady, streak, found
	}
	return out
}

// LastSettled returns the newest sample with a settlement, or else the newest one. It returns false if there is none.
func LastSettled(judgements []Judgement) (last Sample, known bool) {
	for _, j := range slices.Backward(judgements) {
		if j.Volume.Sign() > 0 {
			return j.Sample, true
		}
		if !known {
			last, known = j.Sample, true
		}
	}
	return last, known
}

// A window adds up the hours from one to another. Both only move forward, so each hour is added and subtracted
// once.
type window struct {
	hours    []statements.Settled
	from, to int
	sum      statements.Settled
}

// weeks are the two windows that are compared.
type weeks struct {
	before, now window
	seriesStart int64
}

func newWeeks(f Figures) *weeks {
	return &weeks{window{hours: f.Hours, sum: statements.NewSettled()}, window{hours: f.Hours, sum: statements.NewSettled()}, f.SeriesStart}
}

// endAt moves both windows, and returns their sums.
func (w *weeks) endAt(end, length int) (before, now statements.Settled) {
	w.before.moveTo(end-2*length, end-length)
	w.now.moveTo(end-length, end)
	return w.before.sum, w.now.sum
}

// moveTo changes the window to the hours from one up to, but not including, another.
func (w *window) moveTo(from, to int) {
	for ; w.to < min(to, len(w.hours)); w.to++ {
		w.sum.Add(w.hours[w.to])
	}
	for ; w.from < min(from, w.to); w.from++ {
		w.sum.Subtract(w.hours[w.from])
	}
}
