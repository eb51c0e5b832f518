package intake

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/base/narrow"
	"github.com/tallyvault/tallyvault/internal/wait"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

// MaxListed is the number of rejected readings of a meter that a node lists.
const MaxListed = 100

// Verdict is the oracles' decision about the readings of a file.
type Verdict struct {
	// Rejected counts readings that credit nothing, up to 100 of each meter. A later reading that was accepted
	// includes their energy, except for those that are Early or Left.
	Rejected int    `json:"rejected"`
	Early    int    `json:"early"`           // each would have been its meter's first, so the energy before the first accepted one is never paid
	Left     int    `json:"left"`            // no reading follows them, so only another import of their intervals has their energy
	Meter    string `json:"meter,omitempty"` // of one of them
	At       int64  `json:"measured_at,omitempty"`
	Cause    string `json:"cause,omitempty"`
	Open     int    `json:"open"`     // without a decision yet
	Credited bool   `json:"credited"` // at least one meter has energy from the time of the file
	// HasEarlier means that Rejected includes readings that came before the import.
	HasEarlier bool `json:"-"`
}

// AllRejected reports whether the file has changed nothing, and will not.
func (v Verdict) AllRejected() bool { return v.Rejected > 0 && v.Open == 0 && !v.Credited }

// LeavesEnergyOut reports whether energy of the file is in no reading that counts or may count.
func (v Verdict) LeavesEnergyOut() bool { return v.AllRejected() || v.Early+v.Left > 0 }

// Span is the time that a file covers for one meter, in unix ms.
type Span struct {
	From, To int64
	IsFirst  bool       // the meter had no base before
	Earlier  api.Uint64 // readings up to this number came before the import
	baseline int64      // the result of baselineTime
}

// AwaitVerdict waits until the oracles have decided about all readings of some meters, but no
// longer than patience, and returns the decisions about those within the spans.
func AwaitVerdict(ctx context.Context, node *client.Client, market string, spans map[string]Span, patience time.Duration) (Verdict, error) {
	ids := slices.Collect(maps.Keys(spans))
	until := time.Now().Add(patience)
	var v Verdict
	for range wait.Ticks(ctx, pollPause) {
		meters, err := narrow.Meters(ctx, node, ids)
		if err != nil {
			return Verdict{}, err
		}
		v = Verdict{}
		for id, m := range meters {
			v.Open += int(m.Pending)
			v.Credited = v.Credited || m.Base != nil && !narrow.AtStart(m) && m.Base.MeasuredAt > spans[id].From
		}
		if v.Open == 0 || time.Now().After(until) {
			err := v.addRejected(ctx, node, market, spans, meters)
			return v, err
		}
	}
	return v, ctx.Err()
}

// addRejected counts the rejected readings within the spans.
func (v *Verdict) addRejected(ctx context.Context, node *client.Client, market string, spans map[string]Span, meters map[string]api.Meter) error {
	lists, err := rejectedByMeter(ctx, node, market, spans)
	if err != nil {
		return err
	}
	baselines, err := narrow.Each(ctx, lists, func(ctx context.Context, rejected []api.Reading) (int64, error) {
		return baselineTime(ctx, node, meters[rejected[0].Meter], rejected)
	})
	if err != nil {
		return err
	}
	for i, rejected := range lists {
		for _, r := range rejected {
			file := spans[r.Meter]
			file.baseline = baselines[i]
			v.add(r, meters[r.Meter], file)
		}
	}
	return nil
}

// add counts a rejected reading.
func (v *Verdict) add(r api.Reading, m api.Meter, file Span) {
	early := r.MeasuredAt < file.baseline
	if file.IsFirst && r.Number <= file.Earlier && !early {
		return // This import has sent it again, or a reading before it.
	}
	if r.MeasuredAt == file.baseline {
		return // It was sent again, and has not failed since.
	}
	baseline := r.MeasuredAt == file.From
	if baseline && !early && !file.IsFirst && (r.Register == nil || *r.Register > 0) {
		return // It is the last reading of the file before.
	}
	v.Rejected++
	v.HasEarlier = v.HasEarlier || r.Number <= file.Earlier
	v.Meter, v.At, v.Cause = r.Meter, r.MeasuredAt, r.Cause
	if r.Status == string(oracle.QuorumFailed) && r.Reason == "" {
		// Older nodes add that the next reading covers its units, which is false before a baseline.
		v.Cause = "it expired before enough oracles had accepted it"
	}
	switch newest := narrow.MarkOf(m); {
	case early, r.Reason == string(oracle.Unobserved), baseline && file.baseline == 0 && newest != nil && newest.MeasuredAt > r.MeasuredAt:
		v.Early++
	case newest == nil || newest.MeasuredAt < r.MeasuredAt:
		v.Left++
	}
}
