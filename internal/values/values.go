// Package values lists what a command replaces, as text for people: the values before and after. A node compares a
// payload with its state, and the command line with the answers of reads. Both first write the object in force as
// a payload of the same type.
package values

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
)

// Value is a named part of an object.
type Value struct{ Name, Text string }

// none is the text of a value that an object does not have.
const none = "none"

// Words writes the quantities and names in values.
type Words struct {
	Amount func(fsm.Amount) string
	Price  func(minor uint64, market string) string
	Epochs func(n uint64) string
	Time   func(ms int64) string
	Name   func(id string) string
	// Bracket is the format of the words behind the name of a bracket's value. It gets the lowest amount.
	Bracket string
}

// Of lists the parts of the object that a payload replaces. It leaves out those that the object does not have.
func (w Words) Of(payload any) (list []Value) {
	add := func(has bool, name, text string) {
		if has {
			list = append(list, Value{name, text})
		}
	}
	switch b := payload.(type) {
	case *fsm.SetAgreement:
		return w.ofAgreement(b)
	case *fsm.SetAdminRules:
		add(true, "threshold", phrase.Count(uint64(b.Threshold), "admin"))
		add(b.DelayEpochs > 0, "delay", w.Epochs(b.DelayEpochs))
	case *fsm.SetAccount:
		add(b.Address != "", "account of "+w.Name(b.Principal), fmt.Sprintf("%+q", b.Address))
	case *fsm.SetPayee:
		add(b.Address != "", "address of payee/"+w.Name(b.Payee), fmt.Sprintf("%+q", b.Address))
	case *fsm.SetBudget:
		add(b.Epochs > 0, "budget for "+w.Name(cmp.Or(b.Destination, "all")), w.Amount(b.Amount)+" in "+w.Epochs(b.Epochs))
	case *fsm.SetOracleWeight:
		add(b.Weight > 0, "weight of "+w.Name(b.Oracle)+" in "+w.Name(b.OracleWeight.Market), phrase.Number(b.Weight))
	case *fsm.SetHouse:
		for _, m := range b.Members {
			add(true, "weight of "+w.Name(m.Principal)+" in "+w.Name(b.House.House), phrase.Number(m.Weight))
		}
	case *fsm.SetTreasury:
		add(true, "grace period", w.Epochs(b.GraceEpochs))
		add(!b.EpochCap.IsZero(), "limit per epoch", w.Amount(b.EpochCap))
		add(!b.DestinationCap.IsZero(), "limit per destination", w.Amount(b.DestinationCap))
		add(!b.FourEyesAbove.IsZero(), "amount above which two people confirm", w.Amount(b.FourEyesAbove))
		for _, r := range b.Brackets {
			bracket := fmt.Sprintf(w.Bracket, w.Amount(r.FromAmount))
			add(true, "approval"+bracket, Shares(r.Quorum, w.Name))
			add(true, "vote"+bracket, w.Epochs(r.VoteWindowEpochs))
			add(true, "timelock"+bracket, w.Epochs(r.TimelockEpochs))
			add(true, "rollback"+bracket, w.Epochs(r.RollbackWindowEpochs))
		}
	}
	return list
}

func (w Words) ofAgreement(b *fsm.SetAgreement) (list []Value) {
	for _, l := range b.Lines {
		price, end := "the market's price", "without an end"
		if l.UnitPrice != nil {
			price = w.Price(*l.UnitPrice, l.Market)
		}
		if l.Until != 0 {
			end = "until " + w.Time(l.Until)
		}
		list = append(list, Value{w.Name(l.Market) + " after " + w.Time(l.From), price + ", " + end})
	}
	ceiling := "no limit"
	if b.Ceiling != nil {
		ceiling = w.Amount(*b.Ceiling)
	}
	list = append(list, Value{"ceiling", ceiling})
	if b.Document != [32]byte{} {
		list = append(list, Value{"contract", fmt.Sprintf("SHA-256 %x", b.Document)})
	}
	return list
}

// Shares writes the shares of the houses that must approve a payment.
func Shares(quorum []genesis.Quorum, name func(string) string) string {
	houses := make([]string, len(quorum))
	for i, q := range quorum {
		houses[i] = phrase.Percent(uint64(q.Ppm)) + " of house " + name(q.House)
	}
	return "at least " + strings.Join(houses, " and ")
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
