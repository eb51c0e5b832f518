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
	"github.com/tallyvault/tallyvault/transport/api"
)

// The results of a meter.
const (
	resultOK          = "ok"
	resultSurplus     = "surplus"
	resultDisputed    = "disputed" // by an earlier run, or by somebody else
	resultClosed      = "closed"   // its surplus cannot be disputed
	resultPartial     = "partial"  // ok, but for gaps or estimates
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
	AtStake     string `json:"at_stake"` // minor units
	Deadline    int64  `json:"deadline,omitempty"`

	Surpluses   []*checkedSurplus `json:"surpluses,omitempty"`
	NotCompared []notCompared     `json:"not_compared,omitempty"`

	terms api.Meter
}

type checkedSurplus struct {
	Settlement api.Uint64 `json:"settlement"`
	OwedKWh    string     `json:"owed_kwh"`
	SurplusKWh string     `json:"surplus_kwh"`
	AtStake    string     `json:"at_stake"`
	Deadline   int64      `json:"deadline,omitempty"`
	Opened     bool       `json:"opened"` // by this run

	owed  uint64
	gross *big.Int
}

func (s *checkedSurplus) objection() fsm.DisputedSettlement {
	return fsm.DisputedSettlement{Settlement: uint64(s.Settlement), Owed: s.owed}
}

type notCompared struct {
	Settlement api.Uint64        `json:"settlement"`
	Reason     crosscheck.Reason `json:"reason"`
	From       int64             `json:"from"`
	To         int64             `json:"to"`
	Status     string            `json:"status,omitempty"`
}

// isFaultOfFile reports whether the file covers the settlement's time, but without a measurement.
func (n notCompared) isFaultOfFile() bool {
	return n.Reason == crosscheck.Gap || n.Reason == crosscheck.Estimate
}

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
	}
	// As in the rules, a fraction of a minor unit is carried to the next settlement.
	atStake, remainder := new(big.Int), new(big.Int)
	perUnit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(r.Terms.Decimals)), nil)
	for _, s := range r.Surpluses {
		gross := new(big.Int).Mul(new(big.Int).SetUint64(s.Units), new(big.Int).SetUint64(s.UnitPrice))
		gross.QuoRem(gross.Add(gross, remainder), perUnit, remainder)
		atStake.Add(atStake, gross)
		m.Surpluses = append(m.Surpluses, &checkedSurplus{
			Settlement: api.Uint64(s.Settlement), OwedKWh: kWh(s.Owed), SurplusKWh: kWh(s.Units), AtStake: gross.String(), Deadline: s.Deadline,
			owed: s.Owed, gross: gross,
		})
	}
	m.AtStake = atStake.String()
	for _, o := range r.Omitted {
		m.NotCompared = append(m.NotCompared, notCompared{Settlement: api.Uint64(o.Settlement), Reason: o.Reason, From: o.From, To: o.To, Status: o.Status})
	}
	switch {
	case len(r.Surpluses) > 0:
		m.Result = resultSurplus
	case r.Closed > 0:
		m.Result = resultClosed
	case r.Compared == 0:
		m.Result = resultNotCompared
	case slices.ContainsFunc(m.NotCompared, notCompared.isFaultOfFile):
		m.Result = resultPartial
	case r.Disputed > 0:
		m.Result = resultDisputed
	default:
		m.Result = resultOK
	}
	return m
}

func (r *checkReport) surpluses() (list []*checkedSurplus) {
	for _, m := range r.Meters {
		list = append(list, m.Surpluses...)
	}
	return list
}

// isComplete reports whether every meter of the file was compared, as far as the file spans its held settlements.
func (r *checkReport) isComplete() bool {
	isLeftOut := func(m checkedMeter) bool {
		return m.Settlements == 0 || m.ClosedKWh != "0" || slices.ContainsFunc(m.NotCompared, notCompared.isFaultOfFile)
	}
	// The readers drop a meter whose values are all empty.
	mayLackMeter := r.EmptyValues > 0 && len(r.NotInFile) > 0
	return r.RowsRefused == 0 && len(r.NotRegistered) == 0 && !mayLackMeter && !slices.ContainsFunc(r.Meters, isLeftOut)
}
