package oracle

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/terminal"
	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// shownMeters are in the summary of a long range.
const shownMeters = 20

// meterTable sums up readings by their meters. It shows first those whose readings come nearest to their capacity.
func meterTable(list []api.Reading, meters map[string]api.Meter, width terminal.Width) string {
	type summary struct {
		first, last api.Reading
		count       int
		load        float64 // the highest increase, as a part of the capacity; a register that falls comes first
	}
	byMeter := map[string]*summary{}
	for _, r := range slices.SortedStableFunc(slices.Values(list), func(a, b api.Reading) int { return cmp.Compare(a.MeasuredAt, b.MeasuredAt) }) {
		s, before := byMeter[r.Meter], r.Base
		if s == nil {
			s = &summary{first: r}
			if before != nil { // waiting units are no growth
				before = &api.Base{Register: before.Register + meters[r.Meter].Waiting, MeasuredAt: before.MeasuredAt}
			}
		} else if s.last.Register != nil {
			before = &api.Base{Register: *s.last.Register, MeasuredAt: s.last.MeasuredAt}
		}
		if before != nil && r.Register != nil && r.MeasuredAt > before.MeasuredAt {
			hours := (time.Duration(r.MeasuredAt-before.MeasuredAt) * time.Millisecond).Hours()
			s.load = max(s.load, float64(*r.Register-before.Register)/hours/float64(meters[r.Meter].Capacity))
		}
		s.last, s.count, byMeter[r.Meter] = r, s.count+1, s
	}
	ids := slices.SortedFunc(maps.Keys(byMeter), func(a, b string) int { return cmp.Or(cmp.Compare(byMeter[b].load, byMeter[a].load), cmp.Compare(a, b)) })
	table := words.Table{
		Header:   []string{"meter", "readings", "from", "to", "increase", "highest share of its capacity"},
		Optional: []string{"from", "to"}, OnStderr: true,
	}
	for _, id := range ids[:min(len(ids), shownMeters)] {
		s, grown, load := byMeter[id], "", "its register falls or jumps"
		if from := s.first.Register; from != nil && s.last.Register != nil {
			if s.first.Base != nil {
				from = &s.first.Base.Register
			}
			grown = increase(meters[id], *from, *s.last.Register)
		}
		if s.load < 100 {
			load = fmt.Sprintf("%.0f %%", 100*s.load)
		}
		table.Rows = append(table.Rows, []string{id, strconv.Itoa(s.count), words.Time(s.first.MeasuredAt), words.Time(s.last.MeasuredAt), grown, load})
	}
	text := table.Fit(width)
	if more := len(ids) - shownMeters; more > 0 {
		text += fmt.Sprintf("%s with a lower share.\n", phrase.Count(uint64(more), "more meter"))
	}
	return text + "--verbose lists every reading.\n"
}
