package words

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/treasury"
)

// Value is a named part of an object, as people read it.
type Value struct{ Name, Text string }

const none = "none"

// Values lists the parts of the object that a payload replaces. It leaves out those that the object does not have.
func (d Describer) Values(body any) (list []Value) {
	d.Money.Unproven = true
	add := func(has bool, name, text string) {
		if has {
			list = append(list, Value{name, text})
		}
	}
	switch b := body.(type) {
	case *fsm.SetAgreement:
		return d.agreementValues(b)
	case *fsm.SetAdminRules:
		add(true, "threshold", phrase.Count(uint64(b.Threshold), "admin"))
		add(b.DelayEpochs > 0, "delay", d.Count(b.DelayEpochs, "epoch"))
	case *fsm.SetAccount:
		add(b.Address != "", "account of "+name(b.Principal), fmt.Sprintf("%+q", b.Address))
	case *fsm.SetPayee:
		add(b.Address != "", "address of payee/"+name(b.Payee), fmt.Sprintf("%+q", b.Address))
	case *fsm.SetBudget:
		add(b.Epochs > 0, "budget for "+name(cmp.Or(b.Destination, "all")), d.Amount(b.Amount)+" in "+d.Count(b.Epochs, "epoch"))
	case *fsm.SetOracleWeight:
		add(b.Weight > 0, "weight of "+name(b.Oracle)+" in "+name(b.OracleWeight.Market), phrase.Number(b.Weight))
	case *fsm.SetHouse:
		for _, m := range b.Members {
			add(true, "weight of "+name(m.Principal)+" in "+name(b.House.House), phrase.Number(m.Weight))
		}
	case *fsm.SetTreasury:
		add(true, "grace period", d.Count(b.GraceEpochs, "epoch"))
		add(!b.EpochCap.IsZero(), "limit per epoch", d.Amount(b.EpochCap))
		add(!b.DestinationCap.IsZero(), "limit per destination", d.Amount(b.DestinationCap))
		add(!b.FourEyesAbove.IsZero(), "two people confirm above", d.Amount(b.FourEyesAbove))
		for _, r := range b.Brackets {
			from := " from " + d.Amount(r.FromAmount)
			add(true, "approval"+from, shares(r.Quorum))
			add(true, "vote"+from, d.Count(r.VoteWindowEpochs, "epoch"))
			add(true, "timelock"+from, d.Count(r.TimelockEpochs, "epoch"))
			add(true, "rollback"+from, d.Count(r.RollbackWindowEpochs, "epoch"))
		}
	}
	return list
}

func (d Describer) agreementValues(b *fsm.SetAgreement) (list []Value) {
	for _, l := range b.Lines {
		price, end := "the market's price", "without an end"
		if l.UnitPrice != nil {
			price = d.agreedPrice(*l.UnitPrice, l.Market)
		}
		if l.Until != 0 {
			end = "until " + Time(l.Until)
		}
		list = append(list, Value{name(l.Market) + " after " + Time(l.From), price + ", " + end})
	}
	ceiling := "no limit"
	if b.Ceiling != nil {
		ceiling = d.Amount(*b.Ceiling)
	}
	if list = append(list, Value{"ceiling", ceiling}); b.Document != [32]byte{} {
		list = append(list, Value{"contract", fmt.Sprintf("SHA-256 %x", b.Document)})
	}
	return list
}

// agreedPrice writes a price with the unit of its market. The genesis does not count, because the admins can have
// changed the unit.
func (d Describer) agreedPrice(minor uint64, market string) string {
	if known, has := d.Units[market]; has {
		return unit.Price(d.money(), minor, name(known))
	}
	return d.Amount(fsm.Amount{Lo: minor}) + " per unit of the market"
}

// Changes lists the values that differ between two states of an object: the name, the text before and the text after.
func Changes(before, after []Value) (rows [][]string) {
	textIn := func(list []Value, name string) string {
		if i := slices.IndexFunc(list, func(v Value) bool { return v.Name == name }); i >= 0 {
			return list[i].Text
		}
		return none
	}
	for _, v := range before {
		if then := textIn(after, v.Name); then != v.Text {
			rows = append(rows, []string{v.Name, v.Text, then})
		}
	}
	for _, v := range after {
		if !slices.ContainsFunc(before, func(old Value) bool { return old.Name == v.Name }) {
			rows = append(rows, []string{v.Name, none, v.Text})
		}
	}
	return rows
}

// MarketChanges lists the parameters that differ between two rows of a market: the name, the
// value in before and the value in after.
func (d Describer) MarketChanges(before, after genesis.Market) [][]string {
	changes := genesis.MarketWords{
		Price: func(asset string, minor uint64) string {
			return d.amountOf(cmp.Or(asset, treasury.Asset), fsm.Amount{Lo: minor})
		},
		Blocks: func(n uint64) string { return d.Count(n, "block") },
		Epochs: func(n uint64) string { return d.Count(n, "epoch") },
		Time:   func(ms int64) string { return d.span(ms, milliseconds) },
		Name:   name,
	}.Changes(before, after)
	old, next := unit.PerKWh(d.money(), before.UnitPrice, before.Unit), unit.PerKWh(d.money(), after.UnitPrice, after.Unit)
	if old != next && before.Unit == after.Unit {
		changes = append(changes, []string{"price of a kWh", old, next})
	}
	return changes
}

func milliseconds(ms int64) string { return phrase.Group(fmt.Sprint(ms)) + " ms" }
