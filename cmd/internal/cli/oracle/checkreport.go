package oracle

import (
	"maps"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/crosscheck"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/intake"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// The results of a meter.
const (
	resultOK          = "ok"
	resultSurplus     = "surplus"
	resultDisputed    = "disputed" // by an earlier run, or by somebody else
	resultExcluded    = "excluded" // the file confirms excluded energy
	resultClaimed     = "claimed"  // that energy, by an earlier run or by somebody else
	resultClosed      = "closed"   // its surplus cannot be disputed
	resultPartial     = "partial"  // ok, but for gaps, estimates, unknown prices or long intervals
	resultNotCompared = "not_compared"
)

// checkReport is the result of oracle check, and its JSON.
type checkReport struct {
	Market string         `json:"market"`
	Meters []checkedMeter `json:"meters"`
	// NotRegistered are the meters of the file that the market lacks.
	NotRegistered []string `json:"not_registered"`
	// NotInFile are the meters with held settlements for which the file has no value.
	NotInFile   []string `json:"not_in_file"`
	RowsRefused int      `json:"rows_refused"`
	EmptyValues int      `json:"empty_values"`

	money        phrase.Money
	reader       string
	openByReader int
}

type checkedMeter struct {
	Meter       string `json:"meter"`
	Result      string `json:"result"`
	Settlements int    `json:"settlements"` // held and compared
	SettledKWh  string `json:"settled_kwh"`
	MeasuredKWh string `json:"measured_kwh"`
	DisputedKWh string `json:"disputed_kwh"`
	ClosedKWh   string `json:"closed_kwh"`
	AtStake     string `json:"at_stake"` // minor units of the surpluses and the claims
	Deadline    int64  `json:"deadline,omitempty"`

	Values *checkedValues `json:"values,omitempty"`

	ExcludedKWh    string `json:"excluded_kwh"`
	ConfirmedKWh   string `json:"confirmed_kwh"` // the sum of the claims
	ClaimedKWh     string `json:"claimed_kwh"`   // before this run
	UnclaimableKWh string `json:"unclaimable_kwh"`

	Surpluses   []*checkedDifference `json:"surpluses,omitempty"`
	Claims      []*checkedDifference `json:"claims,omitempty"`
	NotCompared []notCompared        `json:"not_compared,omitempty"`

	terms api.Meter
}

// checkedValues has the minor units of the compared settlements whose price is a mean.
type checkedValues struct {
	Paid        string `json:"paid"`         // without disputed parts
	Worth       string `json:"worth"`        // the most that the measured energy earns
	Uncertain   string `json:"uncertain"`    // the part of paid that a file with longer intervals than the steps leaves open
	UnearnedKWh string `json:"unearned_kwh"` // not measured, and not disputed, since they earned less than the mean
}

// checkedDifference is a surplus or a claim.
type checkedDifference struct {
	Settlement   api.Uint64 `json:"settlement"`
	Reason       string     `json:"reason"`             // of its dispute
	OfValue      bool       `json:"of_value,omitempty"` // its kWh stand for a surplus of value, at the settlement's mean price
	OwedKWh      string     `json:"owed_kwh"`
	SurplusKWh   string     `json:"surplus_kwh,omitempty"`
	ConfirmedKWh string     `json:"confirmed_kwh,omitempty"`
	AtStake      string     `json:"at_stake"`
	Deadline     int64      `json:"deadline,omitempty"`
	Opened       bool       `json:"opened"` // by this run

	owed  uint64
	gross *big.Int
}

func (s *checkedDifference) objection() fsm.DisputedSettlement {
	return fsm.DisputedSettlement{Settlement: uint64(s.Settlement), Owed: s.owed}
}

type notCompared struct {
	Settlement api.Uint64        `json:"settlement"`
	Reason     crosscheck.Reason `json:"reason"`
	From       int64             `json:"from"`
	To         int64             `json:"to"`
	Status     string            `json:"status,omitempty"`
}

// isFaultOfFile reports whether the file covers the settlement's time, but lacks a measurement for some of its units.
func (n notCompared) isFaultOfFile() bool {
	return n.Reason == crosscheck.Gap || n.Reason == crosscheck.Estimate || n.Reason == crosscheck.LateUnits
}

// lacksPrices reports whether the settlement's units were compared, but not their value.
func (n notCompared) lacksPrices() bool {
	return n.Reason == crosscheck.UnreadAgreement || n.Reason == crosscheck.MergedPrices
}

// leavesDoubt reports whether the check has left out something within the time of the file.
func (n notCompared) leavesDoubt() bool { return n.isFaultOfFile() || n.lacksPrices() }

func newCheckReport(request crosscheck.Request, found crosscheck.Report, money phrase.Money) *checkReport {
	r := &checkReport{
		Market: request.Market, Meters: []checkedMeter{}, NotRegistered: []string{}, NotInFile: append([]string{}, found.Unchecked...),
		money: money, reader: found.Reader, openByReader: found.OpenByReader,
	}
	for _, id := range slices.Sorted(maps.Keys(request.Series)) {
		if result, registered := found.Meters[id]; registered {
			r.Meters = append(r.Meters, newCheckedMeter(result))
		} else {
			r.NotRegistered = append(r.NotRegistered, id)
		}
	}
	return r
}

func newCheckedMeter(r crosscheck.Result) checkedMeter {
	decimals, _ := intake.Decimals(r.Terms.Unit, r.Terms.Decimals) // the check has accepted the unit
	kWh := func(units uint64) string { return unit.Shift(unit.Plain(units, 0), -decimals) }
	m := checkedMeter{
		Meter: r.Terms.Meter, Settlements: r.Compared, Deadline: r.Deadline, terms: r.Terms,
		SettledKWh: kWh(r.Settled), MeasuredKWh: kWh(r.Measured), DisputedKWh: kWh(r.Disputed), ClosedKWh: kWh(r.Closed),
		ExcludedKWh: kWh(r.Excluded), ClaimedKWh: kWh(r.Claimed), UnclaimableKWh: kWh(r.Unclaimable),
	}
	// As in the rules, a fraction of a minor unit is carried to the next settlement.
	atStake, remainder := new(big.Int), new(big.Int)
	perUnit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(r.Terms.Decimals)), nil)
	priced := func(d crosscheck.Difference) *checkedDifference {
		gross := new(big.Int).Mul(new(big.Int).SetUint64(d.Units), new(big.Int).SetUint64(d.UnitPrice))
		gross.QuoRem(gross.Add(gross, remainder), perUnit, remainder)
		atStake.Add(atStake, gross)
		return &checkedDifference{
			Settlement: api.Uint64(d.Settlement), Reason: d.Reason, OfValue: d.OfValue,
			OwedKWh: kWh(d.Owed), AtStake: gross.String(), Deadline: d.Deadline, owed: d.Owed, gross: gross,
		}
	}
	for _, d := range r.Surpluses {
		surplus := priced(d)
		surplus.SurplusKWh = kWh(d.Units)
		m.Surpluses = append(m.Surpluses, surplus)
	}
	var confirmed uint64
	for _, d := range r.Claims {
		claim := priced(d)
		claim.ConfirmedKWh = kWh(d.Units)
		m.Claims, confirmed = append(m.Claims, claim), confirmed+d.Units
	}
	if r.Valued > 0 {
		minor := func(value oracle.Amount) string { return value.Div64(perUnit.Uint64()).String() }
		m.Values = &checkedValues{Paid: minor(r.Paid), Worth: minor(r.Worth), Uncertain: minor(r.Uncertain), UnearnedKWh: kWh(r.Unearned)}
	}
	for _, o := range r.Omitted {
		m.NotCompared = append(m.NotCompared, notCompared{Settlement: api.Uint64(o.Settlement), Reason: o.Reason, From: o.From, To: o.To, Status: o.Status})
	}
	m.AtStake, m.ConfirmedKWh, m.Result = atStake.String(), kWh(confirmed), m.resultOf(r)
	return m
}

func (m checkedMeter) resultOf(r crosscheck.Result) string {
	switch {
	case len(r.Surpluses) > 0:
		return resultSurplus
	case len(r.Claims) > 0:
		return resultExcluded
	case r.Closed > 0, r.Unearned > 0 && r.Disputed == 0:
		return resultClosed
	case r.Compared == 0:
		return resultNotCompared
	case m.leavesDoubt():
		return resultPartial
	case r.Disputed > 0:
		return resultDisputed
	case r.Claimed > 0:
		return resultClaimed
	default:
		return resultOK
	}
}

// leavesDoubt reports whether the check has left out units or money within the time of the file.
func (m checkedMeter) leavesDoubt() bool {
	return slices.ContainsFunc(m.NotCompared, notCompared.leavesDoubt) || (m.Values != nil && m.Values.Uncertain != "0")
}

// isComplete reports whether every meter of the file was compared, as far as the file spans its held settlements.
func (r *checkReport) isComplete() bool {
	isLeftOut := func(m checkedMeter) bool {
		return m.Settlements == 0 || m.ClosedKWh != "0" || m.Result == resultClosed || m.leavesDoubt()
	}
	// The readers drop a meter whose values are all empty.
	mayLackMeter := r.EmptyValues > 0 && len(r.NotInFile) > 0
	return r.RowsRefused == 0 && len(r.NotRegistered) == 0 && !mayLackMeter && !slices.ContainsFunc(r.Meters, isLeftOut)
}
