package claimproof

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/claimview"
)

// Deduction has the units of one market that verdicts struck out as sample.
type Deduction struct {
	Market   string `json:"market"`
	Unit     string `json:"unit"`
	Rows     int    `json:"rows"`
	Units    string `json:"units"`
	Restored string `json:"restored"` // of these units, by contests
}

// A settledRow is a meter with a settlement in the proof.
type settledRow struct {
	market   string
	sums     *claim.Sums
	readings map[string]bool // by identity, whether it took part in a draw
	failed   bool
	deducted claim.Measure // before any contest
}

func (w *settledRow) hasUnits() bool { return claimsUnits(claimview.Results("", "", w.sums)) }

func claimsUnits(r api.ClaimResults) bool { return cmp.Or(r.Claimed.Units, "0") != "0" }

// settledRows returns the rows by meter, if there are samples.
func (c *checker) settledRows(samples []*claim.Sample) map[string]*settledRow {
	if len(samples) == 0 {
		return nil
	}
	rows := map[string]*settledRow{}
	for _, s := range c.walked.Settlements {
		if rows[s.Meter] == nil {
			rows[s.Meter] = &settledRow{market: s.Market, sums: c.books.Sums(c.name, s.Market, s.Meter), readings: map[string]bool{}}
		}
		w := rows[s.Meter]
		for _, r := range s.Readings.List {
			id := r.Identity.String()
			w.readings[id] = slices.ContainsFunc(samples, func(one *claim.Sample) bool { return slices.Contains(one.Readings[s.Meter], id) })
		}
		switch terms := c.books.Terms(s.Market, s.Settlement); {
		case len(s.Readings.List) == 0 || s.ExcludedAfter <= s.ExcludedBefore:
		case terms.Reason == oracle.ExcludedSample:
			w.deducted.Add(terms.Measure(s.ExcludedAfter - s.ExcludedBefore))
		default:
			w.failed = true
		}
	}
	return rows
}

// Visits counts the drawn meters of all samples of a proof, each once. Anybody can repeat a sample in the file.
type Visits struct {
	Drawn  int `json:"drawn"`
	Failed int `json:"failed"`
	// WithoutResult have no settlement, or no units: they were taken back, are zero, or are repaired houses that failed again.
	WithoutResult int `json:"without_result"`
}

// addUpSamples adds the facts that several samples can share. The last sample of a market gets those of the market.
func (r *Report) addUpSamples(rows map[string]*settledRow) {
	drawn, markets := map[string]bool{}, r.Claim.Results
	for i := range slices.Backward(r.Samples) {
		markets = r.Samples[i].addMarkets(rows, markets)
		for _, meter := range r.Samples[i].Meters {
			drawn[meter] = true
		}
	}
	r.Visits = Visits{Drawn: len(drawn)}
	for meter := range drawn {
		if w := rows[meter]; w != nil && w.failed {
			r.Visits.Failed++
		} else if w == nil || !w.hasUnits() {
			r.Visits.WithoutResult++
		}
	}
}

// countVisits counts the drawn meters by their results.
func (s *Drawn) countVisits(rows map[string]*settledRow) {
	for _, meter := range s.Meters {
		w := rows[meter]
		if w == nil {
			s.Undecided++
			continue
		}
		if w.failed || w.deducted.Units.Sign() > 0 {
			s.Struck++
		}
		if w.failed {
			s.Failed++
		}
		if w.failed && w.sums.Part(claim.Restored).Units.Sign() > 0 {
			s.Restored++
		}
		isResent := slices.ContainsFunc(s.sample.Readings[meter], func(id string) bool { return !w.readings[id] })
		switch {
		case isResent && w.hasUnits():
			s.Resent++
		case isResent:
			s.TakenBack++
		case !w.hasUnits():
			s.Empty++
		}
	}
}

// addMarkets adds the facts about all rows of the markets in which the sample has a meter, and returns the other markets.
func (s *Drawn) addMarkets(rows map[string]*settledRow, markets []api.ClaimResults) (others []api.ClaimResults) {
	byMarket, covered := map[string][]*settledRow{}, map[string]bool{}
	for meter, w := range rows {
		byMarket[w.market] = append(byMarket[w.market], w)
		if s.sample.Readings[meter] != nil {
			covered[w.market] = true
		}
	}
	s.Deductions = []Deduction{}
	for _, m := range markets {
		if covered[m.Market] {
			s.Deductions = append(s.Deductions, deductionOf(m, byMarket[m.Market]))
			s.Later += laterReadings(byMarket[m.Market])
		} else {
			others = append(others, m)
		}
	}
	return others
}

func deductionOf(m api.ClaimResults, rows []*settledRow) Deduction {
	d := Deduction{Market: m.Market, Unit: m.Unit}
	var units, restored claim.Measure
	for _, w := range rows {
		if w.deducted.Units.Sign() > 0 {
			d.Rows++
			units.Add(&w.deducted)
			restored.Add(&w.deducted)
			restored.Add(w.sums.Part(claim.Struck + oracle.ExcludedSample).Negative())
		}
	}
	d.Units = unit.Shift(units.Units.String(), -claim.Decimals)
	d.Restored = unit.Shift(restored.Units.String(), -claim.Decimals)
	return d
}

func laterReadings(rows []*settledRow) (n int) {
	for _, w := range rows {
		for _, tookPart := range w.readings {
			if !tookPart && w.hasUnits() {
				n++
			}
		}
	}
	return n
}

// results returns the sentences about the visits and their consequences. The page has the same ones.
func (s Drawn) results() []string {
	lines := []string{fmt.Sprintf("%d of %s failed.", s.Failed, phrase.Count(uint64(len(s.Meters)), "visit"))}
	ifAny := func(n int, noun, format string) {
		if n > 0 {
			lines = append(lines, fmt.Sprintf(format, phrase.Count(uint64(n), noun)))
		}
	}
	ifAny(s.Restored, "failed row", "Contests restored units of %s.")
	ifAny(s.TakenBack, "drawn row", "The company took back %s after the draw.")
	ifAny(s.Resent, "drawn row", "The company sent %s again after the draw, perhaps with other units.")
	ifAny(s.Empty, "drawn row", "%s had no units: rows of zero, or repaired houses that failed again.")
	ifAny(s.Undecided, "drawn row", "This proof has no verdict on %s.")
	for _, d := range s.Deductions {
		lines = append(lines, d.words())
	}
	ifAny(s.Later, "reading", "%s came later, and took part in no draw.")
	return lines
}

func (d Deduction) words() string {
	if d.Rows == 0 {
		return "Nothing was deducted from other rows of " + d.Market + "."
	}
	text := fmt.Sprintf("Deducted as sample: %s from %s of %s.", unit.ForPeople(d.Units, d.Unit), phrase.Count(uint64(d.Rows), "other row"), d.Market)
	if d.Restored != "0" {
		text += " Contests restored " + unit.ForPeople(d.Restored, d.Unit) + " of that."
	}
	return text
}

// marketsWithoutSample returns the markets with claimed units of which no row took part in a draw.
func (r Report) marketsWithoutSample() (markets []string) {
	covered := map[string]bool{}
	for _, s := range r.Samples {
		for _, d := range s.Deductions {
			covered[d.Market] = true
		}
	}
	for _, m := range r.Claim.Results {
		if claimsUnits(m) && !covered[m.Market] {
			markets = append(markets, m.Market)
		}
	}
	return markets
}

// LacksSample reports whether units were deducted in a market whose sample is not in the proof.
func (r Report) LacksSample() bool {
	isDeduction := func(struck api.ClaimReason) bool { return struck.Reason == oracle.ExcludedSample }
	return slices.ContainsFunc(r.Claim.Results, func(m api.ClaimResults) bool {
		return slices.ContainsFunc(m.Reasons, isDeduction) && slices.Contains(r.marketsWithoutSample(), m.Market)
	})
}
