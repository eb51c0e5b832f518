package explorer

import (
	"encoding/json"
	"fmt"
	"html/template"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/decimal"
	"github.com/tallyvault/tallyvault/internal/sentence"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client/receipt"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

type receiptView struct {
	Frame   frame
	Leaf    string
	At      int64
	Receipt api.OneReceipt
	Why     api.Explanation
	Sum     []sumLine // how the amount of a settlement came about
	Facts   []fact
	Steps   []stepRow // of a change of a price series
	Moved   []fsm.ReceiptLeg
	Text    string // the receipt as it is in the journal, with line breaks

	Standing   *standing // of a settlement
	Disputable *disputable
}

// fact is one property of a receipt.
type fact struct {
	Name, Value, Link string
	Time              template.HTML // instead of a value
}

func receiptPage(v *visit) any {
	leaf := v.request.PathValue("leaf")
	out := receiptView{Frame: v.frame("Journal", "Receipt "+leaf), Leaf: leaf}
	out.Receipt = read(v, api.GetReceipt.Of(leaf), nil)
	out.Why = allowed(v, explainName.Of(api.KindReceipt, leaf), stale()) // public receipts need no key, explanations do
	if len(out.Receipt.Body) == 0 {                                      // such as the header of a log entry
		out.Frame.Title = "Leaf " + leaf
		return out
	}
	content, err := receipt.Parse(out.Receipt.Body)
	if err != nil {
		v.fail(err)
		return nil
	}
	out.At = content.Head.At
	switch b := content.Body.(type) {
	case nil:
	case *fsm.SettlementReceipt:
		v.meterWithParties(b.Meter)
		present := newer(v, api.GetSettlement.Of(b.Market, b.Settlement), stale())
		out.Sum, out.Facts = out.Frame.settlement(b, v.market(b.Market), present.Cut)
		name := fsm.NumberKey(b.Market, b.Settlement)
		out.Facts = append(out.Facts, fact{Name: "Settlement", Value: name, Link: out.Frame.object(api.KindSettlement, name)})
		out.Disputable = v.disputable(out.Frame, &present.Settlement, out.Why.Waits)
		if present.Meter != "" { // otherwise the reader may not know its state
			out.Standing = new(out.Frame.standing(present.Settlement, out.Why))
		}
	case *fsm.NoticeReceipt:
		out.Facts, out.Steps = out.Frame.notice(v, b)
	default:
		out.Facts, out.Moved = out.Frame.facts(reflect.ValueOf(b).Elem())
	}
	for _, u := range content.Unknown {
		out.Facts = append(out.Facts, fact{Name: notUnderstood, Value: u.String()})
	}
	out.Text, err = indented(out.Receipt.Body)
	v.fail(err)
	return out
}

// notUnderstood labels the parts of a receipt that a newer release has added.
const notUnderstood = "Not supported by this release"

// indented writes JSON with line breaks.
func indented(body json.RawMessage) (string, error) {
	var b strings.Builder
	text := json.NewEncoder(&b)
	text.SetIndent("", "  ")
	text.SetEscapeHTML(false)
	err := text.Encode(body)
	return b.String(), err
}

// market returns a market, or the zero value for readers who may not know it.
func (v *visit) market(name string) api.Market {
	m, _ := marketIn(allowed(v, api.GetMarkets, stale()), name)
	return m
}

// unit returns the unit of a market, or "" for readers who may not know the market.
func (v *visit) unit(market string) string { return v.market(market).Unit }

// notice lists the facts of a notice, and the steps that it states. The facts of a cut are register units.
func (f frame) notice(v *visit, n *fsm.NoticeReceipt) (facts []fact, steps []stepRow) {
	if p, is := n.Prices(); is {
		return f.pricesFacts(p, v.unit(p.Market))
	}
	if g, is := n.Gap(); is {
		return f.gapFacts(g, v.unit(g.Market)), nil
	}
	market, _, _ := strings.Cut(n.Fact("settlement"), "/")
	for _, detail := range n.Facts {
		row := f.fact(detail.Name, detail.Value)
		if n.Event == fsm.NoticeCut && slices.Contains([]string{"outside", "waiting", "lost"}, detail.Name) {
			units, badUnits := decimal.Sum(detail.Value)
			digits, badDigits := decimal.Sum(n.Fact("decimals"))
			if badUnits == nil && badDigits == nil {
				row.Value = unit.Quantity(units.Uint64(), uint8(digits.Uint64()), v.unit(market))
			}
		}
		if !unimportant[detail.Name] {
			facts = append(facts, row)
		}
	}
	return facts, nil
}

// unimportant are members of receipts that matter to programs only. The whole receipt is below on the page.
var unimportant = map[string]bool{
	"asset": true, "step": true, "treasury_height": true, "content": true, "overdue": true, "ends": true, "release_height": true, "due": true,
	"outcome_chain": true, "digest": true, "decimals": true,
}

// facts lists the members of a receipt in words, and its transfers.
func (f frame) facts(body reflect.Value) (facts []fact, moved []fsm.ReceiptLeg) {
	for i := range body.NumField() {
		field, value := body.Type().Field(i), body.Field(i)
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if field.Anonymous || value.IsZero() || unimportant[name] {
			continue
		}
		switch x := value.Interface().(type) {
		case []fsm.ReceiptLeg:
			moved = x
		case []fsm.Field:
			for _, detail := range x {
				facts = append(facts, f.fact(detail.Name, detail.Value))
			}
		case []string:
			facts = append(facts, f.fact(name, strings.Join(x, ", ")))
		case fsm.Amount:
			facts = append(facts, fact{Name: label(name), Value: f.Amount(x.String())})
		case fsm.Identity:
			facts = append(facts, f.fact(name, x.String()))
		case int64:
			facts = append(facts, fact{Name: label(name), Time: f.Time(x)})
		case uint64:
			facts = append(facts, fact{Name: label(name), Value: phrase.Number(x)})
		case string:
			facts = append(facts, f.fact(name, x))
		case bool:
			facts = append(facts, fact{Name: label(name), Value: "yes"})
		}
	}
	return facts, moved
}

// label writes the name of a member for people.
func label(name string) string { return sentence.Capital(strings.ReplaceAll(name, "_", " ")) }

// fact describes a text of a receipt, with the page of the object that it names.
func (f frame) fact(name, value string) fact {
	out := fact{Name: label(name), Value: value}
	switch name {
	case api.KindProvider, api.KindPayer:
		out.Value, out.Link = f.Person(value), f.Party(name, value).Link
	case "by", "opener", "proposer", "principal", "oracle", "signers":
		out.Value = f.Together(strings.Split(strings.ReplaceAll(value, ", ", ","), ","))
	case "meter", "market", "disbursement", "key", api.KindAgreement:
		out.Link = f.object(name, value)
	case api.KindWithdrawal: // a debit that is delayed or dropped has no page, and the search says so
		out.Link = f.Link("/find?q=" + template.URLQueryEscaper(name+"/"+value))
	case "account", "destination":
		out.Link = f.Account(value)
	case "amount", "used", "ceiling", "corrected", "opening", "closing":
		out.Value = f.Amount(value)
	case "highest":
		out.Value = f.Amount(value) + " per unit of the market"
	case "priced_until":
		if ms, err := strconv.ParseInt(value, 10, 64); err == nil {
			out.Value, out.Time = "", f.Time(ms)
		}
	case "line":
		out.Value = f.line(value)
	}
	return out
}

// line writes a line of an agreement, which its receipt states as "market from until price".
func (f frame) line(stated string) string {
	var market, price string
	var from, until int64
	if _, err := fmt.Sscan(stated, &market, &from, &until, &price); err != nil {
		return stated
	}
	text := market + " at " + f.Amount(price) + " per unit"
	if price == "market" {
		text = market + " at the market's price"
	}
	if text += ", from " + waiting.Date(from); until != 0 {
		text += " until " + waiting.Date(until)
	}
	return text
}
