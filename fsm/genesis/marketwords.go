package genesis

import "github.com/tallyvault/tallyvault/fsm/phrase"

// MarketWords says how a reader writes the parameters of a market. A person who signs wants exact values, and
// one who looks at a page wants short ones.
type MarketWords struct {
	Price  func(asset string, minor uint64) string // the asset is "" for the cluster's own
	Blocks func(n uint64) string
	Time   func(ms int64) string
	Name   func(id string) string
	Epochs func(n uint64) string // may be nil
}

// Changes lists the parameters that differ between two rows of a market: the name, the value in before and
// the value in after.
func (w MarketWords) Changes(before, after Market) [][]string {
	was, is := w.values(before), w.values(after)
	var changes [][]string
	for i := range was {
		if was[i][1] != is[i][1] {
			changes = append(changes, []string{is[i][0], was[i][1], is[i][1]})
		}
	}
	return changes
}

// values lists all parameters of a market.
func (w MarketWords) values(m Market) [][2]string {
	return [][2]string{
		{"market", w.Name(m.Market)},
		{"counted by", w.Name(m.Noun)},
		{"unit", w.Name(m.Unit)},
		{"price of a unit", w.Price(m.Asset, m.UnitPrice)},
		{"fee", phrase.Percent(uint64(m.FeeBps) * 100)},
		{"quorum of the oracles", phrase.Percent(uint64(m.QuorumThresholdPpm))},
		{"time for the quorum", w.Blocks(m.ExpiryBlocks)},
		{"deviation from the median", phrase.Percent(uint64(m.DeviationPpm))},
		{"dispute window", w.Blocks(m.DisputeWindowBlocks)},
		{"smallest bond of a dispute", w.Price("", m.DisputeBond)},
		{"time to decide a dispute", w.epochs(uint64(m.DisputeEpochs))},
		{"fine for a false reading", phrase.Percent(uint64(m.SlashingRateBps)*100) + " of the refund"},
		{"error of a clock", w.Time(m.SkewMs)},
		{"age of a reading", w.Time(m.MaxReadingAgeMs)},
		{"longest gap for which a meter's capacity counts", w.Time(m.MaxGapMs)},
		{"pending readings of a meter", phrase.Number(uint64(m.MaxPendingPerMeter))},
		{"open readings", phrase.Number(uint64(m.MaxLiveReadings))},
		{"mode", w.Name(m.Mode)},
		{"interval of a settlement", w.Blocks(m.BatchIntervalBlocks)},
		{"stage", w.Name(m.Stage)},
	}
}

func (w MarketWords) epochs(n uint64) string {
	if w.Epochs == nil {
		return phrase.Count(n, "epoch")
	}
	return w.Epochs(n)
}
