package agent

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Source is a file or a server with the registers of independent meters, or a pattern of other
// meters of the market.
type Source struct {
	Comment  string   `json:"comment,omitempty" doc:"remark for people"`
	File     string   `json:"file,omitempty" doc:"path; a relative path starts at the policy's directory"`
	URL      string   `json:"url,omitempty" doc:"used instead of file; an https URL, or an http URL of this machine"`
	Meters   string   `json:"meters,omitempty" doc:"used instead of file: a pattern of meters of the market. The series of a meter is then the median growth of the others, each in proportion to its registered capacity"`
	Format   string   `json:"format,omitempty" enum:"csv,json" doc:"csv (when absent): a header with meter, measured_at and register; json: a list of objects with these members. Times are RFC 3339 with an offset, or unix milliseconds"`
	Timeout  Duration `json:"timeout,omitempty" doc:"longest time in which a request may receive nothing (10s when absent)"`
	Refresh  Duration `json:"refresh,omitempty" doc:"time between two reads (5m when absent)"`
	MaxAge   Duration `json:"max_age,omitempty" doc:"how long the last successful read stays valid while new ones fail (24h when absent)"`
	MaxBytes int64    `json:"max_bytes,omitempty" minimum:"1" maximum:"268435456" doc:"greatest accepted size in bytes (16777216 when absent)"`
}

// Reference limits the difference between a reading and an independent series.
type Reference struct {
	Series       string     `json:"series" doc:"name of one of the policy's references"`
	Meter        string     `json:"meter,omitempty" doc:"name of the meter in the series (the meter's id when absent)"`
	ScalePPM     api.Uint64 `json:"scale_ppm,omitempty" pattern:"^(0|[1-9][0-9]*)$" doc:"factor for the increase of the series in millionths, for a series in another unit or of a plant of another size (1000000 when absent)"`
	Tolerance    api.Uint64 `json:"tolerance" pattern:"^(0|[1-9][0-9]*)$" doc:"greatest difference between the two increases, in register units"`
	TolerancePPM api.Uint64 `json:"tolerance_ppm,omitempty" pattern:"^(0|[1-9][0-9]*)$" doc:"additional tolerance, in millionths of the increase of the series"`
	Over         Duration   `json:"over,omitempty" doc:"compare the increases of about this period before the reading, as far as the agent has the history; this reveals small but lasting differences (since the earlier register when absent)"`
	MaxGap       Duration   `json:"max_gap,omitempty" doc:"longest time between two registers of the series over which it is interpolated (1h when absent)"`
	Missing      Vote       `json:"missing,omitempty" enum:"abstain,accept,reject" doc:"vote when the series cannot be read or has no data for the time (abstain when absent)"`
	Wait         Duration   `json:"wait,omitempty" doc:"how long after the reading's acceptance to wait for the series before that vote (0s when absent)"`
	Report       bool       `json:"report,omitempty" doc:"report the register computed from the series in the attestation, for the committee's median"`
}

const (
	defaultGap = time.Hour
	wholePPM   = 1_000_000
)

// compareReference is the last limit, since it needs data from outside the cluster.
func (s *evaluation) compareReference() Verdict {
	fine := Verdict{Vote: Accept, Reason: Plausible, Explanation: "within all limits"}
	ref := s.limits.Reference
	if ref == nil {
		return fine
	}
	since := s.since(s.earlier, s.MeasuredAt, time.Duration(ref.Over).Milliseconds())
	added, why := s.expected(since)
	if why != "" {
		v := Verdict{Vote: cmp.Or(ref.Missing, Abstain), Reason: NoReference, Explanation: "reference " + ref.Series + " " + why}
		if ref.Wait > 0 {
			v.Until = s.AcceptedAt + time.Duration(ref.Wait).Milliseconds()
		}
		return v
	}
	allowed := scaled(added, uint64(ref.TolerancePPM), uint64(ref.Tolerance))
	v := fine
	grown := s.counted - min(s.counted, since.Value)
	mine := min(grown, max(added, grown-min(grown, s.earlier.refunded))) // with or without the refunded units
	if off := distance(mine, added); off > allowed {
		value := fmt.Sprintf("%d in %s", mine, phrase.Duration(s.MeasuredAt-since.MeasuredAt))
		v = *exceeded(Reject, OffReference, value, fmt.Sprintf("%d ± %d", added, allowed),
			"%s differs by %d from the %d of reference %s; the limit is %d", value, off, added, ref.Series, allowed)
	}
	if observed := since.Value + s.total + grown - mine + added; ref.Report && observed >= added {
		v.Observed = &observed
	}
	return v
}

// expected returns the quantity that the reference added since a register, or the
// reason why that is unknown.
func (s *evaluation) expected(since Register) (added uint64, why string) {
	ref := s.limits.Reference
	meter, gap := cmp.Or(ref.Meter, s.Meter), cmp.Or(time.Duration(ref.MaxGap), defaultGap)
	scale := cmp.Or(uint64(ref.ScalePPM), wholePPM)
	if s.neighbours != nil {
		added, why := s.neighbours.expected(s, since.MeasuredAt, gap)
		return scaled(added, scale, 0), why
	}
	if s.series == nil {
		return 0, "cannot be read"
	}
	from, ok := s.series.at(meter, since.MeasuredAt, gap)
	if !ok {
		return 0, "has no data for " + meter + " at " + moment(since.MeasuredAt)
	}
	to, ok := s.series.at(meter, s.MeasuredAt, gap)
	if !ok {
		return 0, "has no data for " + meter + " at " + moment(s.MeasuredAt)
	}
	return scaled(to-from, scale, 0), ""
}

// scaled returns plus + n x ppm / 10^6, capped at the greatest uint64.
func scaled(n, ppm, plus uint64) uint64 {
	product := fraction(n, ppm, wholePPM)
	return product + min(plus, math.MaxUint64-product)
}
