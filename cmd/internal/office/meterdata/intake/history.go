package intake

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// Beginnings reads the expired and open readings of those meters that have no base, although
// readings of them have closed.
func Beginnings(ctx context.Context, node *client.Client, market string, meters map[string]api.Meter) (map[string]Beginning, error) {
	spans := map[string]Span{}
	for id, m := range meters {
		if m.Base == nil {
			spans[id] = Span{To: math.MaxInt64}
		}
	}
	lists, err := rejectedByMeter(ctx, node, market, spans)
	if err != nil {
		return nil, err
	}
	read, err := narrow.Each(ctx, lists, func(ctx context.Context, closed []api.Reading) (Beginning, error) {
		return readBeginning(ctx, node, meters[closed[0].Meter], closed)
	})
	found := map[string]Beginning{}
	for i, b := range read {
		found[lists[i][0].Meter] = b
	}
	return found, err
}

// rejectedByMeter returns a list for each meter that has rejected readings within its span.
func rejectedByMeter(ctx context.Context, node *client.Client, market string, spans map[string]Span) (lists [][]api.Reading, err error) {
	periods := map[string]narrow.Period{}
	for id, span := range spans {
		periods[id] = narrow.Period{From: span.From, To: span.To}
	}
	err = narrow.EachRejected(ctx, node, market, periods, func(r api.Reading) {
		if len(lists) == 0 || lists[len(lists)-1][0].Meter != r.Meter {
			lists = append(lists, nil)
		}
		lists[len(lists)-1] = append(lists[len(lists)-1], r)
	})
	return lists, err
}

// readBeginning completes the newest closed readings of a meter without a base.
func readBeginning(ctx context.Context, node *client.Client, m api.Meter, closed []api.Reading) (b Beginning, err error) {
	if len(closed) >= MaxListed {
		err := eachClosed(ctx, node, m.Meter, url.Values{}, func(r api.ClosedReading) bool {
			closed = append(closed, r.Reading)
			return true
		})
		if err != nil {
			return b, err
		}
	}
	b.Expired = marksOf(closed, string(oracle.QuorumFailed))
	b.Open, err = openMarks(ctx, node, m)
	return b, err
}

// marksOf returns the readings with one of the statuses, in order of time. If a time was sent
// more than once, only its last reading counts.
func marksOf(readings []api.Reading, statuses ...string) (marks []narrow.Mark) {
	slices.SortFunc(readings, func(a, b api.Reading) int {
		return cmp.Or(cmp.Compare(a.MeasuredAt, b.MeasuredAt), cmp.Compare(b.Number, a.Number))
	})
	sameTime := func(a, b api.Reading) bool { return a.MeasuredAt == b.MeasuredAt }
	for _, r := range slices.CompactFunc(readings, sameTime) {
		if r.Register != nil && slices.Contains(statuses, r.Status) {
			marks = append(marks, narrow.Mark{Register: uint64(*r.Register), MeasuredAt: r.MeasuredAt})
		}
	}
	return marks
}

func openReadings(ctx context.Context, node *client.Client, m api.Meter) ([]api.Reading, error) {
	if m.Pending == 0 {
		return nil, nil
	}
	open, err := client.ReadAll(ctx, node, api.GetReadings, url.Values{"market": {m.Market}, "meter": {m.Meter}})
	if err != nil {
		return nil, fmt.Errorf("reading the open readings of meter %s: %w", m.Meter, err)
	}
	return open, nil
}

// ReadLedger reads the readings of a meter, back to the last one that counts at or before a time.
func ReadLedger(ctx context.Context, node *client.Client, market api.Market, m api.Meter, since int64) (Ledger, error) {
	// The open ones come first, so that a reading that closes meanwhile is in both lists and not in neither.
	open, err := openReadings(ctx, node, m)
	if err != nil {
		return Ledger{}, err
	}
	var readings []api.ClosedReading
	err = eachClosed(ctx, node, m.Meter, url.Values{"details": {"true"}}, func(r api.ClosedReading) bool {
		readings = append(readings, r)
		return hasFailed(r.Reading) || r.MeasuredAt > since
	})
	for _, r := range open {
		readings = append(readings, api.ClosedReading{Reading: r, From: r.Base})
	}
	return NewLedger(m, readings, market.MaxReadingAgeMs), err
}

// FailedLate returns the late units of the readings after their meter's mark that were rejected or have expired, by meter.
// The next import continues from the mark, so it does not include them.
func FailedLate(ctx context.Context, node *client.Client, market string, marks map[string]narrow.Mark) (map[string][]LateUnits, error) {
	spans := map[string]Span{}
	for id, mark := range marks {
		spans[id] = Span{From: mark.MeasuredAt + 1, To: math.MaxInt64}
	}
	lists, err := rejectedByMeter(ctx, node, market, spans)
	if err != nil {
		return nil, err
	}
	found, err := narrow.Each(ctx, lists, func(ctx context.Context, rejected []api.Reading) (list []LateUnits, err error) {
		id := rejected[0].Meter
		var newest []api.ClosedReading // the last one is the mark's
		err = eachClosed(ctx, node, id, url.Values{"details": {"true"}}, func(r api.ClosedReading) bool {
			newest = append(newest, r)
			return hasFailed(r.Reading) || r.MeasuredAt > marks[id].MeasuredAt
		})
		for _, r := range newest {
			mark := newest[len(newest)-1]
			isLast := r.MeasuredAt > marks[id].MeasuredAt && r.Number > mark.Number // otherwise an import has run since
			if l, ok := parseLate(r.MeterStatus, r.MeasuredAt); ok && isLast && hasFailed(r.Reading) {
				list = append(list, LateUnits{From: l.from, To: l.to, At: r.MeasuredAt, Units: l.units})
			}
		}
		return list, err
	})
	if narrow.IsRefusedFilter(err) { // no import adds units through a node that lacks the details
		return nil, nil
	}
	byMeter := map[string][]LateUnits{}
	for i, list := range found {
		byMeter[lists[i][0].Meter] = list
	}
	return byMeter, err
}

func openMarks(ctx context.Context, node *client.Client, m api.Meter) ([]narrow.Mark, error) {
	open, err := openReadings(ctx, node, m)
	if err != nil {
		return nil, err
	}
	if marks := marksOf(open, "pending", "accepted"); len(marks) > 0 || m.Newest == nil {
		return marks, nil
	}
	return []narrow.Mark{*narrow.MarkOf(m)}, nil // They have closed since the meter was read.
}

// eachClosed yields the closed readings of a meter, the newest first, until yield returns false.
func eachClosed(ctx context.Context, node *client.Client, meter string, query url.Values, yield func(api.ClosedReading) bool) error {
	query.Set("limit", "200")
	for {
		page, err := client.Read(ctx, node, api.GetMeterReadings.Of(meter), query)
		if err != nil {
			return fmt.Errorf("reading the closed readings of meter %s: %w", meter, err)
		}
		for _, r := range page.Readings {
			if !yield(r) {
				return nil
			}
		}
		if page.Next == "" {
			return nil
		}
		query.Set("before", page.Next)
	}
}

// baselineTime returns the time of a meter's baseline, or of the open reading that is next to
// become it. It returns 0 if that is unknown. An exchange before all the rejected readings counts as a baseline.
func baselineTime(ctx context.Context, node *client.Client, m api.Meter, rejected []api.Reading) (int64, error) {
	if m.Base == nil {
		open, err := openMarks(ctx, node, m)
		if len(open) == 0 {
			return 0, err
		}
		return open[0].MeasuredAt, nil
	}
	if !slices.ContainsFunc(rejected, func(r api.Reading) bool { return r.MeasuredAt < m.RebasedAt }) {
		return m.RebasedAt, nil
	}
	at := m.RebasedAt
	err := eachClosed(ctx, node, m.Meter, url.Values{}, func(r api.ClosedReading) bool {
		if r.Paid != nil && r.MeasuredAt <= m.RebasedAt {
			at = 0 // RebasedAt is the time of an exchange.
		}
		return at != 0
	})
	return at, err
}
