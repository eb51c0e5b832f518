package oracle

import (
	"fmt"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/crosscheck"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
)

// valueFindings describes the settlements of a meter whose price is a mean.
func (m checkedMeter) valueFindings(money phrase.Money) (notes []string) {
	if v := m.Values; v != nil {
		if parts := m.surplusParts(money); len(parts) > 0 {
			notes = append(notes, fmt.Sprintf("Meter %s is paid %s for energy that is worth at most %s. Disputes refund units at each settlement's mean price: %s.",
				m.Meter, money.Amount(v.Paid), money.Amount(v.Worth), phrase.List(parts, "and")))
		}
		if v.UnearnedKWh != "0" {
			notes = append(notes, fmt.Sprintf("Meter %s has %s kWh that were not measured and are not disputed: "+
				"a refund at the mean price would take money that its true energy has earned.", m.Meter, v.UnearnedKWh))
		}
	}
	count := map[crosscheck.Reason]uint64{}
	for _, n := range m.NotCompared {
		count[n.Reason]++
	}
	if n := count[crosscheck.UnreadAgreement]; n > 0 {
		notes = append(notes, fmt.Sprintf("Not compared: the value of %s of meter %s, because your key may not read agreement %s/%s. "+
			"Run the check as an oracle of all its markets, or as an admin.", phrase.Count(n, "settlement"), m.Meter, m.terms.Payer, m.terms.Provider))
	}
	if n := count[crosscheck.MergedPrices]; n > 0 {
		notes = append(notes, fmt.Sprintf("Not compared: the value of %s of meter %s, because the series no longer has such old prices.",
			phrase.Count(n, "settlement"), m.Meter))
	}
	return notes
}

// surplusParts states the money at stake for each reason.
func (m checkedMeter) surplusParts(money phrase.Money) (parts []string) {
	units, value := new(big.Int), new(big.Int)
	for _, d := range m.Surpluses {
		switch {
		case d.OfValue:
			value.Add(value, d.gross)
		case d.Reason == oracle.FalseReading:
			units.Add(units, d.gross)
		}
	}
	if units.Sign() > 0 {
		parts = append(parts, money.Amount(units.String())+" for energy that was not measured (false_reading)")
	}
	if value.Sign() > 0 {
		parts = append(parts, money.Amount(value.String())+" for too high a mean (not_owed)")
	}
	return parts
}

// ownDisputes returns the commands with which a provider returns the surpluses of its meters that have mean prices.
func (r *checkReport) ownDisputes() (commands []string) {
	for _, m := range r.Meters {
		if m.Values == nil || m.terms.Provider != r.reader {
			continue
		}
		for _, d := range slices.Concat(commandParts(slices.Clone(m.Surpluses), 1)...) {
			settlement := fsm.NumberKey(r.Market, uint64(d.Settlement))
			commands = append(commands, advice.Command("dispute open", settlement).With("reason", d.Reason).With("owed", d.OwedKWh+unit.KWh).String())
		}
	}
	return commands
}

// coarseNote names the money that a file with longer intervals than the steps leaves open.
func (r *checkReport) coarseNote() []string {
	var meters []string
	sum := new(big.Int)
	for _, m := range r.Meters {
		if m.Values != nil && m.Values.Uncertain != "0" {
			uncertain, _ := new(big.Int).SetString(m.Values.Uncertain, 10)
			meters, sum = append(meters, m.Meter), sum.Add(sum, uncertain)
		}
	}
	if len(meters) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("Not compared: the times within the file's intervals, which are longer than the steps of the prices. "+
		"They decide on up to %s of these meters: %s. Ask for a file with shorter intervals.", r.money.Amount(sum.String()), listed(meters))}
}
