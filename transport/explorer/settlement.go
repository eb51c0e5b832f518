package explorer

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
)

type settlementView struct {
	Frame      frame
	Settlement api.Settlement
	Headline   string
	Standing   standing
	Sum        []sumLine
	Facts      []fact
	Events     []fact // one for each receipt
	Disputes   []api.Dispute
	Disputable *disputable
	Related    []choice
}

// standing says where the money of a settlement is now.
type standing struct {
	state
	Until   int64       // when it changes without anybody, or 0
	Deposit *suggestion // if the payer lacks money
}

// sumLine is a line of a calculation. The last one is the result.
type sumLine struct{ Name, Note, Amount string }

func settlementPage(v *visit) any {
	market, number := v.request.PathValue("market"), v.request.PathValue("number")
	f := v.frame("Markets", "Settlement "+market+"/"+number)
	present := read(v, api.GetSettlement.Of(market, number), stale())
	why := read(v, (explainName+"/{number}").Of(api.KindSettlement, market, number), stale())
	terms := v.market(market)
	s := present.Settlement
	if s.Meter == "" { // the read has failed, or is still on its way
		return nil
	}
	v.meterWithParties(s.Meter)
	out := settlementView{Frame: f, Settlement: s, Headline: f.Title, Standing: f.standing(s, why), Disputable: v.disputable(f, &s, why.Waits)}
	for _, ended := range []string{"false", "true"} {
		query := stale("market", market, "settlement", number, "ended", ended, "limit", "20")
		if _, err := try(v, api.GetDisputes, query); !isRefusedFilter(err) {
			out.Disputes = append(out.Disputes, allowed(v, api.GetDisputes, query).Disputes...)
		}
	}
	out.Related = f.links(slices.DeleteFunc(why.Related, func(o string) bool { return !strings.HasPrefix(o, api.KindAgreement+"/") }))
	for _, r := range s.Receipts {
		content, err := receipt.Parse(r.Body)
		if err != nil {
			v.fail(err)
			return nil
		}
		out.Events = append(out.Events, fact{
			Name: settlementEvent(content.Body), Time: f.Time(content.Head.At), Value: "Receipt " + decimalText(r.Leaf), Link: f.object(api.KindReceipt, decimalText(r.Leaf)),
		})
		if first, is := content.Body.(*fsm.SettlementReceipt); is && out.Sum == nil {
			out.Headline = unit.Quantity(first.Delta, first.Decimals, terms.Unit) + " from meter " + first.Meter
			out.Sum, out.Facts = f.settlement(first, terms, present.Cut)
		}
	}
	return out
}

// settlementEvent names a step in the life of a settlement.
func settlementEvent(body any) string {
	switch b := body.(type) {
	case *fsm.SettlementReceipt:
		if b.Status == fsm.StatusReceivable {
			return "Settled, but the payer lacked money"
		}
		return "Settled"
	case *fsm.ReleaseReceipt:
		return "Released"
	case *fsm.DisputeReceipt:
		return "Dispute " + b.Status
	}
	return "Changed"
}

// standing describes the present state of a settlement, given an explanation of it or of its receipt.
func (f frame) standing(s api.Settlement, why api.Explanation) standing {
	waitFor := func(reason string) int {
		return slices.IndexFunc(why.Waits, func(w api.Wait) bool { return w.For == reason })
	}
	switch window := waitFor(api.WaitWindow); {
	case s.Rehearsal:
		return standing{state: state{Word: "A rehearsal: no money moves"}}
	case waitFor(api.WaitDispute) >= 0:
		return standing{state: state{"Waits for the end of a dispute", "wait"}}
	case f.Some(s.Refunded) && s.Refunded == s.Gross:
		return standing{state: state{Word: "Refunded in full after a dispute"}}
	case waitFor(api.WaitFunds) >= 0:
		return standing{
			state:   state{"Unpaid, because " + f.Person(s.Payer) + " lacks money", "no"},
			Deposit: f.Command("tallyvault deposit --account payer/%s --amount AMOUNT --reference REFERENCE --post", s.Payer),
		}
	case window < 0:
		return standing{state: state{"Released to " + f.Person(s.Provider), "ok"}}
	case len(why.Waits[window].Who) > 0:
		return standing{state: state{"Held until one dispute window after the admins end the pause", "wait"}}
	default:
		return standing{state: state{Word: "Held in case of a dispute"}, Until: why.Now + *cmp.Or(why.Waits[window].AboutMs, new(int64))}
	}
}

// settlement lists how the amount was computed, its payer and its provider.
func (f frame) settlement(s *fsm.SettlementReceipt, market api.Market, cut *api.Cut) ([]sumLine, []fact) {
	exact := func(n uint64) string { return unit.Quantity(n, s.Decimals, market.Unit) }
	price := f.Price(api.Uint64(s.UnitPrice), cmp.Or(market.Unit, "unit"))
	if market.Series.Governs(s.ToMeasuredAt) {
		price += " on average"
	}
	sum := []sumLine{
		{"Delivered", exact(s.Delta) + " at " + price, f.Amount(s.Gross.String())},
		{"Fee of the treasury", f.Percent(s.FeeBps), f.Amount(difference("0", s.Fee.String()))},
		{"For " + f.Person(s.Provider), "", f.Amount(s.Net.String())},
	}
	facts := []fact{
		{Name: "Provider", Value: f.Person(s.Provider), Link: f.Party(api.KindProvider, s.Provider).Link},
		{Name: "Payer", Value: f.Person(s.Payer), Link: f.Party(api.KindPayer, s.Payer).Link},
		{Name: "Meter", Value: s.Meter, Link: f.object(api.KindMeter, s.Meter)},
		{Name: "Counted from", Value: exact(s.FromRegister) + ",", Time: f.Time(s.FromMeasuredAt)},
		{Name: "up to", Value: exact(s.ToRegister) + ",", Time: f.Time(s.ToMeasuredAt)},
		{Name: "Readings", Value: phrase.Number(s.Readings.Count)},
		{Name: "Rules", Value: "of market " + s.Market, Link: f.Link("/markets/" + s.Market)},
	}
	if s.ExcludedAfter > s.ExcludedBefore {
		facts = append(facts, fact{Name: "Excluded", Value: exact(s.ExcludedAfter-s.ExcludedBefore) + ", by the oracles"})
	}
	if s.Restores != 0 {
		name := fsm.NumberKey(s.Market, s.Restores)
		facts = append(facts, fact{Name: "Restores", Value: "units that settlement " + name + " excluded", Link: f.object(api.KindSettlement, name)})
	}
	for _, part := range cutParts(cut) {
		facts = append(facts, fact{Name: "Cut by the agreement", Value: exact(uint64(part.Units)) + " " + part.Words})
	}
	if len(s.Oracles) > 0 {
		facts = append(facts, fact{Name: "Checked by", Value: f.Together(s.Oracles) + "; weight " + phrase.Number(s.Required) + " had to accept each reading"})
	}
	return sum, facts
}
