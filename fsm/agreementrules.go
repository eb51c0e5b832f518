package fsm

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/treasury"
)

// SetAgreement creates or replaces the agreement of a payer and a provider.
type SetAgreement struct {
	ThresholdHeader `doc:"Creates or replaces the agreement of a payer and a provider: prices, dates and a ceiling. Once it is in use, no instant up to now may get a lower price, and a lower ceiling holds only for later readings."`
	Payer           string          `json:"payer" form:"id"`
	Provider        string          `json:"provider" form:"id"`
	Version         uint64          `json:"version" doc:"one above that of the pair's agreement; 1 for the first"`
	Lines           []AgreementLine `json:"lines" doc:"1 to 64; those of one market must not overlap"`
	Ceiling         *Amount         `json:"ceiling" doc:"the most that the payer pays under the agreement, in minor units; without it there is no limit"`
	Document        [32]byte        `json:"document,optional" doc:"SHA-256 of the contract"`
}

// AgreementLine is the part of an agreement about one market and one period.
type AgreementLine struct {
	Market    string  `json:"market" form:"id"`
	From      int64   `json:"from" doc:"unix ms; the line covers the time after it"`
	Until     int64   `json:"until,optional" doc:"unix ms; the last instant of the line"`
	UnitPrice *uint64 `json:"unit_price" doc:"minor units for one unit of the market; without it the market's price counts"`
}

// Agreement converts the payload to the form of package oracle.
func (b *SetAgreement) Agreement() oracle.Agreement {
	ceiling := oracle.Ceiling{Limited: b.Ceiling != nil, Amount: *cmp.Or(b.Ceiling, new(Amount))}
	a := oracle.Agreement{Payer: b.Payer, Provider: b.Provider, Version: b.Version, Document: b.Document, Ceilings: []oracle.Ceiling{ceiling}}
	for _, l := range b.Lines {
		a.Lines = append(a.Lines, oracle.Line{
			Market: l.Market, From: l.From, Until: l.Until, Priced: l.UnitPrice != nil, UnitPrice: *cmp.Or(l.UnitPrice, new(uint64)),
		})
	}
	return a
}

func (b *SetAgreement) apply(a *apply, _ []string) ([]Field, *Refusal) {
	if refusal := a.s.checkRole(b.Payer, genesis.RolePayer); refusal != nil {
		return nil, refusal
	}
	if refusal := a.s.oracle.SetAgreement(oracleClock(a.s), b.Agreement()); refusal != nil {
		return nil, fromOracle(refusal)
	}
	return b.Facts(), nil
}

// Facts returns those of the command's receipt. They state each line as "market from until unit_price", with 0 for no end
// and "market" for the market's price.
func (b *SetAgreement) Facts() []Field {
	facts := append(pairFacts(b.Payer, b.Provider), number("version", b.Version))
	if b.Ceiling != nil {
		facts = append(facts, Field{"ceiling", b.Ceiling.String()})
	}
	if b.Document != [32]byte{} {
		facts = append(facts, Field{"document", hex.EncodeToString(b.Document[:])})
	}
	for _, l := range b.Lines {
		price := "market"
		if l.UnitPrice != nil {
			price = fmt.Sprint(*l.UnitPrice)
		}
		facts = append(facts, Field{"line", fmt.Sprint(l.Market, " ", l.From, " ", l.Until, " ", price)})
	}
	return facts
}

func pairFacts(payer, provider string) []Field {
	return []Field{{"agreement", payer + "/" + provider}, {"payer", payer}, {"provider", provider}}
}

// recordCutUnits writes the notice of the units that a settlement leaves out.
func (a *apply) recordCutUnits(f oracle.Cut) {
	facts := append(pairFacts(f.Payer, f.Provider), Field{"settlement", NumberKey(f.Market, f.Settlement)}, Field{"meter", f.Meter},
		number("decimals", uint64(f.Decimals)), number("outside", f.Outside), number("waiting", f.Waiting), Field{"used", f.Used.String()})
	if f.Lost > 0 {
		facts = append(facts, number("lost", f.Lost))
	}
	if f.Ceiling.Limited {
		facts = append(facts, Field{"ceiling", f.Ceiling.Amount.String()})
	}
	if !f.Corrected.IsZero() {
		facts = append(facts, Field{"corrected", f.Corrected.String()})
	}
	a.notice(NoticeCut, facts...)
}

// SetMeters registers or changes either all of the meters or none.
type SetMeters struct {
	ThresholdHeader `doc:"Registers meters with unknown ids and changes others: either all of them or none. Absent members stay. The first six can change only until the meter credits a reading, and a change resets its base."`
	Meters          []MeterChange `json:"meters" doc:"1 to 256"`
}

// MeterChange is one row of a SetMeters. A new meter needs market, parties, decimals, capacity and interval.
type MeterChange struct {
	Meter      string  `json:"meter" form:"id"`
	Market     *string `json:"market" form:"id"`
	Provider   *string `json:"provider" form:"id"`
	Payer      *string `json:"payer" form:"id"`
	Decimals   *uint8  `json:"decimals" doc:"registers count 10^-decimals of the market's unit, at most 9"`
	CountsFrom *int64  `json:"counts_from" doc:"unix ms from which the meter's units count, not in the future; for a new meter by default now"`
	Start      *uint64 `json:"start" doc:"the register at counts_from, which becomes the base"`
	Capacity   *uint64 `json:"capacity" doc:"maximum register units per hour"`
	IntervalMs *int64  `json:"interval_ms" doc:"expected time between readings"`
	Until      *int64  `json:"until" doc:"unix ms; retires the meter: later readings are refused. 0 removes the end"`
	Highest    *uint64 `json:"highest" doc:"readings with a higher register are refused. 0 removes the limit"`
}

// Change converts the row to the form of package oracle.
func (r MeterChange) Change() oracle.MeterChange {
	return oracle.MeterChange{
		ID: r.Meter, Market: r.Market, Provider: r.Provider, Payer: r.Payer, Decimals: r.Decimals, CountsFrom: r.CountsFrom, Start: r.Start,
		Capacity: r.Capacity, IntervalMs: r.IntervalMs, Until: r.Until, Highest: r.Highest,
	}
}

// checkRow checks one row as far as that needs no state.
func (b *SetMeters) checkRow(i int) *Refusal {
	if slices.ContainsFunc(b.Meters[:i], func(other MeterChange) bool { return other.Meter == b.Meters[i].Meter }) {
		return malformedField("meter", treasury.ReasonTwice)
	}
	return fromOracle(b.Meters[i].Change().Validate())
}

// apply names the meters in its receipt. Their terms would not fit a record, and are in the command.
func (b *SetMeters) apply(a *apply, _ []string) ([]Field, *Refusal) {
	if refusal := checkMeterCount(len(b.Meters)); refusal != nil {
		return nil, refusal
	}
	trial, facts := a.s.oracle.Copy(), []Field{number("meters", uint64(len(b.Meters)))}
	for i, row := range b.Meters {
		refusal := b.checkRow(i)
		if refusal == nil && row.Payer != nil {
			refusal = a.s.checkRole(*row.Payer, genesis.RolePayer)
		}
		if refusal == nil {
			refusal = fromOracle(trial.SetMeter(oracleClock(a.s), row.Change()))
		}
		if refusal != nil {
			refusal.Fields = append(refusal.Fields, Field{"meter", clip(row.Meter)})
			return nil, refusal
		}
		facts = append(facts, Field{"meter", row.Meter})
	}
	a.s.oracle = trial
	return facts, nil
}
