package intake

import (
	"fmt"
	"testing"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/transport/api"
)

func TestResume(t *testing.T) {
	const maxGapMs = 2 * 3_600_000
	expired := []narrow.Mark{{Register: 0, MeasuredAt: ms(0)}, {Register: 100, MeasuredAt: ms(30)}, {Register: 300, MeasuredAt: ms(60)}}
	open := []narrow.Mark{{Register: 600, MeasuredAt: ms(90)}}
	for name, c := range map[string]struct {
		open                     []narrow.Mark
		file, oldest, countsFrom int // minutes
		want                     string
	}{
		"the same file begins anew":   {want: "[], 0 lost"},
		"the next file continues":     {file: 60, want: "[0 300], 0 lost"},
		"an overlapping file":         {file: 30, want: "[0 100], 0 lost"},
		"a later reading is open":     {open: open, want: "[0], 0 lost"},
		"the first one is open again": {open: expired[:1], want: "[], 0 lost"},
		"the first one is too old":    {open: open, oldest: 1, want: "[100], 100 lost"},
		"all are too old":             {file: 90, oldest: 61, want: "[], 300 lost"},
		"before the meter counts":     {open: open, countsFrom: 30, want: "[100], 0 lost"},
		"more than a gap allows":      {open: []narrow.Mark{{Register: 2450, MeasuredAt: ms(600)}}, want: "[100], 100 lost"},
		"a file began at 0 again":     {open: []narrow.Mark{{Register: 0, MeasuredAt: ms(90)}}, want: "[0], 300 lost"},
		"another register is open":    {open: []narrow.Mark{{Register: 8_000_000, MeasuredAt: ms(90)}}, want: "[], 300 lost"},
	} {
		m := api.Meter{Capacity: 1000, CountsFrom: ms(c.countsFrom)}
		for _, r := range c.open {
			m.Newest = &api.Base{Register: api.Uint64(r.Register), MeasuredAt: r.MeasuredAt}
		}
		resumed := Beginning{Expired: expired, Open: c.open}.Resume(m, ms(c.file), ms(c.oldest), maxGapMs)
		var registers []uint64
		for _, r := range resumed.Resend {
			registers = append(registers, r.Register)
		}
		if got := fmt.Sprintf("%v, %d lost", registers, resumed.Lost); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
