package fsm

import (
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// Facts lists the facts of an outcome, a refusal or a receipt for people, with amounts as people write them.
// It leaves out the asset: the cluster has only one, and its symbol is behind the amounts. An API that cannot
// know the digits behind the point gives the zero Money, and the amounts are in minor units and say so.
func Facts(money phrase.Money, fields []Field) string {
	list := make([]string, 0, len(fields))
	for _, f := range fields {
		if f.Name == "asset" && f.Value == treasury.Asset {
			continue
		}
		if isAmount(f, fields) {
			f.Value = money.Amount(f.Value)
		}
		list = append(list, f.Name+" "+f.Value)
	}
	return strings.Join(list, ", ")
}

// isAmount reports whether a fact is an amount of money. What is owed is money beside a balance or for a lost
// payout, and units of a meter elsewhere.
func isAmount(f Field, fields []Field) bool {
	if digits := strings.TrimPrefix(f.Value, "-"); digits == "" || strings.Trim(digits, "0123456789") != "" {
		return false
	}
	switch f.Name {
	case "amount", "balance", "needed", "sum", "used", "ceiling", "corrected", "opening", "closing":
		return true
	case "owed":
		return slices.ContainsFunc(fields, func(other Field) bool { return other.Name == "balance" || other.Value == treasury.ReasonLostPayout })
	}
	return false
}

// Fact returns a detail of the command by its name, or "".
func (r *ThresholdReceipt) Fact(name string) string { return fieldNamed(r.Facts, name) }

func fieldNamed(fields []Field, name string) string {
	for _, f := range fields {
		if f.Name == name {
			return f.Value
		}
	}
	return ""
}
