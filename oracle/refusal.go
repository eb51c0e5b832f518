package oracle

import (
	"strconv"
	"strings"
)

// Code is the stable name of a refusal. The set is closed.
type Code string

// The refusals of this package.
const (
	MalformedPayload   Code = "MalformedPayload"
	Unauthorized       Code = "Unauthorized"
	NotFound           Code = "NotFound"
	MeterMismatch      Code = "MeterMismatch"
	ProviderInactive   Code = "ProviderInactive"
	TimestampSkew      Code = "TimestampSkew"
	SettlementConflict Code = "SettlementConflict"
	InvalidTransition  Code = "InvalidTransition"
	LimitExceeded      Code = "LimitExceeded"
)

// The values of the field "reason" of a refusal. The set is closed. The tables in
// the package documentation give their codes.
const (
	ReasonOutOfRange     = "out_of_range"
	ReasonMalformedID    = "malformed_id"
	ReasonUnsupported    = "unsupported"
	ReasonNotAscending   = "not_ascending"
	ReasonOutsideRanges  = "outside_ranges"
	ReasonEmpty          = "empty"
	ReasonOtherMarket    = "other_market"
	ReasonNotOwnMeter    = "not_own_meter"
	ReasonClosed         = "closed"
	ReasonTooOld         = "too_old"
	ReasonDuplicate      = "duplicate"
	ReasonDecided        = "decided"
	ReasonRangeHash      = "range_hash"
	ReasonPending        = "pending_readings"
	ReasonNotElectorate  = "not_in_electorate"
	ReasonFixed          = "fixed"
	ReasonNotInTheFuture = "not_in_the_future"
	ReasonTooClose       = "too_close"
	ReasonRejected       = "rejected"
	ReasonUnknown        = "unknown"
	ReasonAlreadySettled = "already_settled"
	ReasonNotDue         = "not_due"
	ReasonExpired        = "expired"
	ReasonNotNewest      = "not_newest"
	ReasonWindowOver     = "window_over"
	ReasonPlanned        = "planned"
	ReasonDisputed       = "disputed"
	ReasonReleased       = "released"
	ReasonRestored       = "restored"
	ReasonFoundOwed      = "found_owed"
	ReasonCredited       = "credited"
	ReasonOverlap        = "overlap"
	ReasonChangedSince   = "changed_since"
	ReasonBackdated      = "backdated"
	ReasonRetired        = "retired"
	ReasonAboveHighest   = "above_highest"
	ReasonMissing        = "missing"
	ReasonTwice          = "twice"
	ReasonOtherPair      = "other_pair"
	ReasonNotSettled     = "not_settled"
	ReasonStillOpen      = "still_open"
	ReasonCoarse         = "coarse"
	ReasonNoSeries       = "no_series"
	ReasonHole           = "hole"
	ReasonAboveUsed      = "above_used"
)

// The values of the field "limit" of a LimitExceeded. The set is closed.
const (
	LimitMarkets          = "markets"
	LimitScheduled        = "scheduled_rows"
	LimitProviders        = "providers"
	LimitMeters           = "meters"
	LimitOracles          = "oracles"
	LimitWeight           = "weight"
	LimitPendingPerMeter  = "pending_per_meter"
	LimitLiveReadings     = "live_readings"
	LimitRanges           = "ranges"
	LimitReadingsAttested = "readings_attested"
	LimitOpenDisputes     = "open_disputes"
	LimitAgreements       = "agreements_per_settlement"
	LimitAgreementRows    = "agreements"
	LimitLines            = "lines"
	LimitCorrectionRows   = "correction_rows"
	LimitSteps            = "price_steps"
	LimitPricedUntil      = "priced_until"
)

// The values of the field "kind" of a NotFound. The set is closed.
const (
	KindMarket    = "market"
	KindMeter     = "meter"
	KindProvider  = "provider"
	KindReading   = "reading"
	KindDispute   = "dispute"
	KindAgreement = "agreement"
)

// Field is one named fact of a refusal, with its value as a canonical string.
type Field struct {
	Name, Value string
}

// Refusal is an expected failure of a command. It is part of the replicated
// outcome, so its fields are ordered and depend only on the state and the command.
type Refusal struct {
	Code   Code
	Fields []Field
}

// Error returns the refusal in one line.
func (r *Refusal) Error() string {
	var b strings.Builder
	b.WriteString(string(r.Code))
	for _, f := range r.Fields {
		b.WriteByte(' ')
		b.WriteString(f.Name)
		b.WriteByte('=')
		b.WriteString(f.Value)
	}
	return b.String()
}

func refuse(code Code, fields ...Field) *Refusal {
	return &Refusal{Code: code, Fields: fields}
}

// conflict refuses a command because of the present state of a reading or settlement.
func conflict(reason string, fields ...Field) *Refusal {
	return refuse(SettlementConflict, append([]Field{{"reason", reason}}, fields...)...)
}

// malformed refuses the value of one field of a payload.
func malformed(field, reason string) *Refusal {
	return refuse(MalformedPayload, Field{"field", field}, Field{"reason", reason})
}

// notFound refuses an id that does not exist.
func notFound(kind, id string) *Refusal {
	return refuse(NotFound, Field{"kind", kind}, Field{"id", id})
}

// limitExceeded refuses a command that would exceed a named limit.
func limitExceeded(limit string, most uint64) *Refusal {
	return refuse(LimitExceeded, Field{"limit", limit}, Field{"max", strconv.FormatUint(most, 10)})
}

func u64(v uint64) string { return strconv.FormatUint(v, 10) }

func i64(v int64) string { return strconv.FormatInt(v, 10) }
