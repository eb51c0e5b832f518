package api

import (
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/votehold"
)

// Facts states the position in the log at which an answer was read. Every answer made
// from replicated state contains it.
type Facts struct {
	Index Uint64 `json:"index" doc:"the last log entry that the response reflects"`
	Final bool   `json:"final" doc:"whether a checkpoint cosigned by the committee covers everything in the response"`
}

// MarketRow has the parameters of a market.
type MarketRow struct {
	Market              string `json:"market"`
	Noun                string `json:"noun" doc:"kind of device that is read, such as meter or volume"`
	Unit                string `json:"unit" doc:"unit that the price is for, such as kWh"`
	Asset               string `json:"asset"`
	UnitPrice           Uint64 `json:"unit_price" doc:"price of one whole unit, in minor units of the asset"`
	FeeBps              uint32 `json:"fee_bps"`
	SkewMs              int64  `json:"skew_ms"`
	MaxReadingAgeMs     int64  `json:"max_reading_age_ms"`
	MaxGapMs            int64  `json:"max_gap_ms" doc:"a meter's capacity counts for at most this time between two readings"`
	DeviationPpm        uint32 `json:"deviation_ppm"`
	QuorumThresholdPpm  uint32 `json:"quorum_threshold_ppm"`
	ExpiryBlocks        Uint64 `json:"expiry_blocks"`
	DisputeWindowBlocks Uint64 `json:"dispute_window_blocks"`
	BatchIntervalBlocks Uint64 `json:"batch_interval_blocks" doc:"in mode batch: heights from a settlement's first reading to the settlement"`
	DisputeBond         Uint64 `json:"dispute_bond" doc:"smallest bond of a payer or provider who disputes a settlement, in minor units"`
	DisputeEpochs       uint32 `json:"dispute_epochs" doc:"epochs in which a dispute should be decided"`
	SlashingRateBps     uint32 `json:"slashing_rate_bps" doc:"fine for a false reading as a share of the refund, in 1/10,000"`
	MaxPendingPerMeter  uint32 `json:"max_pending_per_meter"`
	MaxLiveReadings     uint32 `json:"max_live_readings"`
	Mode                string `json:"mode"`
	Stage               string `json:"stage" doc:"rehearsal or live; in a rehearsal all steps run, but no money moves"`
}

// Parameters returns the row as the genesis and commands have it.
func (m MarketRow) Parameters() genesis.Market {
	return genesis.Market{
		Market: m.Market, Noun: m.Noun, Unit: m.Unit, Asset: m.Asset, UnitPrice: uint64(m.UnitPrice), FeeBps: m.FeeBps,
		SkewMs: m.SkewMs, MaxReadingAgeMs: m.MaxReadingAgeMs, MaxGapMs: m.MaxGapMs, DeviationPpm: m.DeviationPpm, QuorumThresholdPpm: m.QuorumThresholdPpm,
		ExpiryBlocks: uint64(m.ExpiryBlocks), DisputeWindowBlocks: uint64(m.DisputeWindowBlocks),
		BatchIntervalBlocks: uint64(m.BatchIntervalBlocks),
		DisputeBond:         uint64(m.DisputeBond), DisputeEpochs: m.DisputeEpochs, SlashingRateBps: m.SlashingRateBps,
		MaxPendingPerMeter: m.MaxPendingPerMeter, MaxLiveReadings: m.MaxLiveReadings, Mode: m.Mode, Stage: m.Stage,
	}
}

// Market is a market with the parameters in force.
type Market struct {
	MarketRow
	LastReading Uint64            `json:"last_reading" doc:"number of the newest reading"`
	Uncredited  bool              `json:"uncredited,omitempty" doc:"it has credited no reading yet, so from protocol version 2 on its parameters can still be set from the start"`
	LiveSince   int64             `json:"live_since,omitempty" doc:"end of its last rehearsal, unix ms; units since an earlier reading move no money"`
	Scheduled   []ScheduledMarket `json:"scheduled" doc:"parameters for later epochs, in order of epoch"`
	Previous    *PreviousMarket   `json:"previous,omitempty" doc:"the parameters before the newest change, as long as that can be rolled back"`
	Oracles     []OracleWeight    `json:"oracles" doc:"weights for the next electorate"`
	Series      *SeriesSummary    `json:"series,omitempty" doc:"its price series, which replaces unit_price from its start; absent if it has none"`
}

// ScheduledMarket has the parameters of a market from a later epoch on.
type ScheduledMarket struct {
	ActivationEpoch Uint64 `json:"activation_epoch" doc:"first epoch in which they apply"`
	MarketRow
}

// PreviousMarket has the parameters to which a market can be rolled back.
type PreviousMarket struct {
	ChangedEpoch  Uint64 `json:"changed_epoch" doc:"activation epoch of the newest change; rollback_market names it"`
	RollbackUntil Uint64 `json:"rollback_until" doc:"last epoch in which the change can be rolled back"`
	MarketRow
}

// MarketChange is a change of a market's parameters that the admins decided.
type MarketChange struct {
	Command         string     `json:"command" enum:"set_market,rollback_market"`
	Identity        string     `json:"identity" doc:"ID of the command"`
	At              int64      `json:"at" doc:"when it was decided, unix ms"`
	Signers         []string   `json:"signers"`
	ActivationEpoch Uint64     `json:"activation_epoch" doc:"first epoch whose parameters it changed"`
	UndoneEpoch     *Uint64    `json:"undone_epoch,omitempty" doc:"activation epoch of the change that a rollback_market undid"`
	Before          *MarketRow `json:"before,omitempty" doc:"the parameters for that epoch before the change; absent if it added the market"`
	After           MarketRow  `json:"after"`
	Receipt         Receipt    `json:"receipt"`
}

// MarketHistory lists the changes of a market.
type MarketHistory struct {
	Page
	Changes []MarketChange `json:"changes" doc:"the oldest first; the parameters before the first one are those of genesis"`
}

// EnergySummary counts what is in progress in every market, not only in that for energy. The metrics
// energy_provider_total, receipt_pending_depth, energy_pending_credits_total, energy_active_disputes_total and
// oracle_active_count have the same values.
type EnergySummary struct {
	Facts
	ActiveProviders    Uint64          `json:"active_providers"`
	InactiveProviders  Uint64          `json:"inactive_providers,omitempty" doc:"providers that are not suspended and have no valid key left"`
	SuspendedProviders Uint64          `json:"suspended_providers"`
	Markets            []MarketSummary `json:"markets"`
}

// MarketSummary counts what is in progress in a market.
type MarketSummary struct {
	Market         string `json:"market"`
	OpenReadings   Uint64 `json:"open_readings" doc:"accepted readings on which the oracles have not decided yet"`
	PendingCredits Uint64 `json:"pending_credits" doc:"settlements that are not released yet, or still disputed"`
	OpenDisputes   Uint64 `json:"open_disputes"`
	ActiveOracles  Uint64 `json:"active_oracles" doc:"members of the newest electorate"`
}

// OracleWeight is the voting weight of an oracle in a market.
type OracleWeight struct {
	Oracle      string `json:"oracle"`
	DisplayName string `json:"display_name,omitempty" doc:"name for people, beside the id" example:"Green Credit Union"`
	Weight      Uint64 `json:"weight"`
}

// Markets is a list of markets.
type Markets struct {
	Page
	Markets []Market `json:"markets"`
}

// Provider is a principal that submits readings and is paid for them.
type Provider struct {
	Provider      string `json:"provider"`
	DisplayName   string `json:"display_name,omitempty" doc:"name for people, beside the id" example:"Green Credit Union"`
	Active        bool   `json:"active" doc:"false while the provider is suspended"`
	ScorePpm      uint32 `json:"score_ppm" doc:"expected share of successes, in millionths; /v1/providers/{provider}/reputation explains it"`
	ConfidencePpm uint32 `json:"confidence_ppm" doc:"confidence in the score, in millionths"`
	Held          string `json:"held" doc:"minor units in dispute windows"`
	Available     string `json:"available" doc:"minor units that the provider can withdraw"`
	PaidOut       string `json:"paid_out" doc:"the debits of account provider/ID"`
}

// Providers is a list of providers.
type Providers struct {
	Page
	Providers []Provider `json:"providers"`
}

// Meter is a registered meter. Its base is the register value up to which readings are
// settled.
type Meter struct {
	Meter               string `json:"meter"`
	Market              string `json:"market"`
	Provider            string `json:"provider"`
	Payer               string `json:"payer"`
	ProviderDisplayName string `json:"provider_display_name,omitempty" doc:"name of the provider for people"`
	PayerDisplayName    string `json:"payer_display_name,omitempty" doc:"name of the payer for people"`
	Capacity            Uint64 `json:"capacity" doc:"maximum number of register units in one hour"`
	IntervalMs          int64  `json:"interval_ms" doc:"expected time between readings"`
	Decimals            uint8  `json:"decimals" doc:"a register unit is 10^-decimals of the market's unit"`
	Unit                string `json:"unit" doc:"unit of the market" example:"kWh"`
	CountsFrom          int64  `json:"counts_from" doc:"unix ms from which the meter's units count"`
	Until               int64  `json:"until,omitempty" doc:"unix ms at which it is retired; readings that are measured later are refused"`
	Highest             Uint64 `json:"highest,omitempty" doc:"readings with a higher register are refused"`
	Fresh               bool   `json:"fresh,omitempty" doc:"set_meters set it up, and it has credited no reading since; so all its terms can still change"`
	RebasedAt           int64  `json:"rebased_at,omitempty" doc:"unix ms at which its register began: the time of its start, its baseline or its last exchange"`
	Waiting             Uint64 `json:"waiting,omitempty" doc:"register units that wait for room below the ceiling of an agreement; they are the refunded units of its base"`
	WaitingGross        string `json:"waiting_gross,omitempty" doc:"their price in minor units"`
	Base                *Base  `json:"base,omitempty" doc:"absent until the first reading is closed"`
	Span                *Span  `json:"span,omitempty" doc:"credited readings that wait for their settlement"`
	Remainder           Uint64 `json:"remainder" doc:"amount owed that is less than one minor unit, in 10^-decimals minor units"`
	Pending             uint32 `json:"pending" doc:"number of open readings"`
	Newest              *Base  `json:"newest,omitempty" doc:"the open reading that was measured last; absent if there is none"`

	Condition string         `json:"condition,omitempty" doc:"meter_silent or meter_not_counting, as in /v1/conditions; only with details"`
	Closed    *ClosedReading `json:"closed,omitempty" doc:"the reading that was closed last; only with details"`
	Days      []MarketDay    `json:"days,omitempty" doc:"what it delivered on the last seven days, the oldest first; only with details"`
}

// MeterCounts counts meters, on all pages of a list.
type MeterCounts struct {
	Meters  Uint64 `json:"meters"`
	Idle    Uint64 `json:"idle" doc:"those with a condition, and those without any reading that counts or is being checked"`
	Pending Uint64 `json:"pending" doc:"open readings of all of them"`
}

// Base is a register value of a meter and the time of its measurement.
type Base struct {
	Register   Uint64 `json:"register"`
	MeasuredAt int64  `json:"measured_at"`
	Excluded   Uint64 `json:"excluded" doc:"excluded total: units of the register that do not count"`
	Refunded   Uint64 `json:"refunded,omitempty" doc:"units by which disputes and ceilings lowered the register of the base since its measurement; the next reading may exceed the meter's capacity by as many"`
}

// Span is the credited readings of a meter that are not settled yet.
type Span struct {
	Readings       int    `json:"readings"`
	FromMeasuredAt int64  `json:"from_measured_at"`
	UnitPrice      Uint64 `json:"unit_price"`
	MeanPrice      bool   `json:"mean_price,omitempty" doc:"unit_price is the mean of a price series, by units"`
	Gross          string `json:"gross" doc:"their price so far, in minor units including the fee"`
	SettlesHeight  Uint64 `json:"settles_height" doc:"they are settled at this height at the latest"`
}

// Meters is a list of meters.
type Meters struct {
	Page
	Meters []Meter      `json:"meters"`
	Counts *MeterCounts `json:"counts,omitempty" doc:"all meters of this market, provider and payer that the caller may read, on all pages; only with details"`
}

// Reading is a reading in any state of progress; see Status.
type Reading struct {
	Market         string   `json:"market"`
	Number         Uint64   `json:"number" doc:"consecutive within the market, from 1"`
	Identity       string   `json:"identity" doc:"ID of its submit_reading command; for a reading in a submit_readings, the SHA-256 of that command's ID (32 bytes), position (2 bytes, big-endian) and text"`
	Status         string   `json:"status" doc:"pending, accepted (waiting for an earlier reading of its meter), or the result: credited (its units count, and its settlement follows), settled, baseline, rejected, quorum_failed, superseded"`
	Reason         string   `json:"reason,omitempty" doc:"why the reading was rejected"`
	Cause          string   `json:"cause,omitempty" doc:"why a closed reading credits nothing, in words"`
	Meter          string   `json:"meter,omitempty"`
	Register       *Uint64  `json:"register,omitempty"`
	MeasuredAt     int64    `json:"measured_at,omitempty"`
	IssuedAt       int64    `json:"issued_at,omitempty"`
	ClockSync      string   `json:"clock_sync,omitempty"`
	MeterStatus    string   `json:"meter_status,omitempty"`
	AcceptedAt     int64    `json:"accepted_at,omitempty"`
	AcceptedHeight *Uint64  `json:"accepted_height,omitempty"`
	Base           *Base    `json:"base,omitempty" doc:"the current base of its meter; absent if the meter has none, and for closed readings"`
	Tally          *Tally   `json:"tally,omitempty"`
	Votes          []Vote   `json:"votes,omitempty" doc:"the first vote of each oracle on an open reading"`
	Awaits         []string `json:"awaits,omitempty" doc:"the oracles that have not voted on an open reading; only once one has"`
	Receipt        *Receipt `json:"receipt,omitempty" doc:"the journal leaf that records the result; absent while a credited reading waits for its settlement"`
	SettlesHeight  *Uint64  `json:"settles_height,omitempty" doc:"a credited reading is settled at this height at the latest"`
	AcceptedBy     []string `json:"accepted_by,omitempty" doc:"the oracles that accepted a settled reading"`
	Excluded       Uint64   `json:"excluded,omitempty" doc:"the meter's excluded total from this reading on, if oracles changed it"`
	ExcludedFor    string   `json:"excluded_for,omitempty" doc:"why oracles changed it: a reason of attest, such as rate"`

	Command  string `json:"command,omitempty" doc:"ID of the command that submitted it; absent in lists of open readings without signed=true"`
	Position int    `json:"position,omitempty" doc:"place in a submit_readings, from 0"`
	Text     string `json:"text,omitempty" doc:"the reading exactly as a submit_readings has it; absent if you may read the whole command"`
}

// SignedCommand is a command as its author signed it.
type SignedCommand struct {
	Signed    Envelope `json:"signed"`
	SignerKey string   `json:"signer_key" doc:"public key of its signer in hex"`
}

// Tally is the weight of the votes on an open reading so far.
type Tally struct {
	Accept   Uint64 `json:"accept"`
	Reject   Uint64 `json:"reject"`
	Total    Uint64 `json:"total" doc:"weight of the electorate"`
	Required Uint64 `json:"required" doc:"accepting weight needed for a quorum"`
}

// Vote is an oracle's first vote on a reading.
type Vote struct {
	Oracle string `json:"oracle"`
	Vote   string `json:"vote" enum:"accept,reject"`
}

// Readings is a list of readings.
type Readings struct {
	Page
	Last     Uint64    `json:"last" doc:"number of the market's newest reading"`
	Readings []Reading `json:"readings"`
	// Commands has each command once, however many readings it submitted.
	Commands []SignedCommand `json:"commands,omitempty" doc:"the commands that submitted these readings, as their providers signed them; lists of open readings have them only with signed=true"`
}

// RejectedReadings is a page of readings that credit nothing, by meter, the newest first.
type RejectedReadings struct {
	Page
	Readings []Reading `json:"readings"`
}

// OneReading is the answer about a single reading.
type OneReading struct {
	Facts
	Reading
}

// GatherTime returns for how long the agents of oracles gather their votes in a market. Where each reading is settled at
// once, they do not.
func GatherTime(mode string, expiryBlocks, batchIntervalBlocks uint64, blockMs int64) time.Duration {
	return votehold.Period(mode, expiryBlocks, batchIntervalBlocks, blockMs)
}
