package explorer

import (
	"net/http"
	"net/url"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

type metersView struct {
	Frame  frame
	Of     choice // the market, provider or payer whose meters they are
	Idle   bool   // only those that are silent, or whose readings do not count
	Meters meterList
	Next   string // address of the next page
	All    string // address of the same list with all meters
}

// metersPage lists the meters of a market, provider or payer.
func metersPage(v *visit) any {
	query := v.request.URL.Query()
	out := metersView{Frame: v.frame("Markets", "Meters"), Idle: query.Get("idle") == "true"}
	same, filters := url.Values{}, []string{"after", query.Get("after")}
	for _, kind := range []string{oracle.KindMarket, api.KindProvider, api.KindPayer} {
		if name := query.Get(kind); name != "" {
			same.Set(kind, name)
			filters = append(filters, kind, name)
			if out.Of = out.Frame.Party(kind, name); kind == oracle.KindMarket {
				out.Of.Link = out.Frame.object(kind, name)
			}
		}
	}
	out.All = out.Frame.Link("/meters?" + same.Encode())
	if out.Idle {
		same.Set("idle", "true")
		filters = append(filters, "idle", "true")
	}
	out.Meters = v.meters(out.Frame, filters...)
	out.Meters.readEnergy(v, out.Frame)
	out.Next = out.Frame.nextPage("/meters", "after", out.Meters.Next, same)
	return out
}

// Lead counts the meters of all pages.
func (m metersView) Lead() string { return m.Meters.lead() }

// lead says how many meters count.
func (l meterList) lead() string {
	all, idle := uint64(l.Counts.Meters), uint64(l.Counts.Idle)
	switch {
	case all == 0:
		return ""
	case idle == 0 && all == 1:
		return "The meter counts."
	case idle == 0:
		return "All " + phrase.Count(all, "meter") + " count."
	}
	return phrase.Number(all-idle) + " of " + phrase.Count(all, "meter") + " count."
}

type meterView struct {
	Frame      frame
	Meter      meterRow
	Market     api.Market
	Priced     *meterPrices
	Agreement  api.Agreement // of its parties, with only the lines of its market
	Delivered  delivery
	Conditions []api.Condition
	Open       []readingRow // the newest first; only on the first page
	Closed     []readingRow
	First      bool   // whether this is the first page of the readings
	Next       string // address of the next page
}

// readingRow is a reading with what became of it.
type readingRow struct {
	At       int64
	Register string
	fate
	Amount string // of its settlement, at the newest reading of it
	Link   string // to that settlement
	Leaf   *api.Uint64
	// Revisions are those of that settlement.
	Revisions []revision
}

// revision is what a dispute has added to a settlement, or taken out of it.
type revision struct{ Words, Amount, Link string }

func meterPage(v *visit) any {
	id, before := v.request.PathValue("meter"), v.request.URL.Query().Get("before")
	out := meterView{Frame: v.frame("Markets", id), First: before == ""}
	found := v.meters(out.Frame, "meter", id)
	markets := read(v, api.GetMarkets, stale()) // with the first reads, because those of a series depend on it
	if len(found.Rows) == 0 {
		v.fail(&api.Problem{Status: http.StatusNotFound, Cause: "There is no meter " + id + ".", Recovery: "The page of its market lists the meters."})
		return nil
	}
	closed := allowed(v, api.GetMeterReadings.Of(id), stale("before", before, "limit", "50"))
	out.Meter = found.Rows[0]
	out.Closed = out.Frame.closed(closed)
	out.Next = out.Frame.nextPage("/meters/"+url.PathEscape(id), "before", closed.Next, nil)
	if !out.First {
		return out
	}
	months := 0
	if !out.Frame.ShowsGateways() { // a claim can come long after its month
		months = shownMonths
	}
	count := v.energyOfMeters(out.Frame, []string{id}, "months", decimalText(months))
	out.Delivered = delivered(count, allowed(v, api.GetMeterDays.Of(id), stale()))
	out.readPresent(v, markets)
	return out
}

// closed describes a page of closed readings. Readings of one settlement are paid together.
func (f frame) closed(page api.MeterReadings) []readingRow {
	out := make([]readingRow, 0, len(page.Readings))
	why, said := "", map[api.Uint64]bool{} // the reason above, and the settlements that have a row with their amount
	for i, r := range page.Readings {
		row := readingRow{At: r.MeasuredAt, fate: f.fate(r, page.Unit)}
		if r.Register != nil {
			row.Register = f.counter(*r.Register, page.Decimals, page.Unit)
		}
		if r.Receipt != nil {
			row.Leaf = &r.Receipt.Leaf
		}
		if r.Paid != nil {
			row.Why = ""
			if !said[r.Paid.Settlement] {
				row.Amount, row.Why = f.settled(*r.Paid), f.Measured(r.Paid.Units, page.Unit)+f.cut(r.Paid.Cut, page.Unit)
				row.Link = f.object(api.KindSettlement, page.Market+"/"+decimalText(r.Paid.Settlement))
				if r.Paid.Readings > 1 {
					row.Why += " with " + phrase.Count(uint64(r.Paid.Readings)-1, "reading") + " before it"
				}
				row.Why += f.origin(page, i)
				for _, change := range r.Paid.Revisions() {
					one := f.revision(change, page.Unit)
					one.Link = f.object(api.KindDispute, page.Market+"/"+decimalText(change.Dispute))
					row.Revisions = append(row.Revisions, one)
				}
			}
			said[r.Paid.Settlement] = true
		} else if row.Why == why {
			row.Why = "" // many readings in a row have one reason
		} else {
			why = row.Why
		}
		out = append(out, row)
	}
	return out
}

// origin continues the text about the settlement of a reading with what the rows below it do not show.
func (f frame) origin(page api.MeterReadings, newest int) (text string) {
	paid := page.Readings[newest].Paid
	var below *api.Uint64 // the register under the oldest reading of the settlement
	for i := newest; i+1 < len(page.Readings); i++ {
		if p := page.Readings[i].Paid; p != nil && p.Settlement == paid.Settlement {
			below = page.Readings[i+1].Register
		}
	}
	if from := paid.FromRegister; from != nil && (below == nil || *below != *from) {
		text += ", counted from " + f.counter(*from, page.Decimals, page.Unit)
	}
	if paid.Excluded > 0 {
		text += "; the oracles excluded " + f.Units(paid.Excluded, page.Decimals, page.Unit)
	}
	return text
}

func (f frame) revision(r api.Revision, unit string) revision {
	units, amount := f.Measured(r.Units, unit), f.settled(api.ReadingMoney{Gross: r.Gross, Net: r.Net})
	if r.Restored {
		return revision{Words: units + " restored after a dispute", Amount: "+" + amount}
	}
	return revision{Words: units + " refunded after a dispute", Amount: "-" + amount}
}

// readPresent reads the open readings of the meter, its market and agreement, and what needs somebody.
func (m *meterView) readPresent(v *visit, markets api.Markets) {
	open := read(v, api.GetReadings, stale("market", m.Meter.Market, "meter", m.Meter.Meter.Meter, "limit", "20"))
	for _, r := range slices.Backward(open.Readings) {
		row := readingRow{At: r.MeasuredAt, Register: m.Frame.counter(*r.Register, m.Meter.Decimals, m.Meter.Unit), fate: fate{Word: "Being checked"}}
		if t := r.Tally; t != nil {
			row.Why = "Oracles with weight " + m.Frame.Number(t.Accept) + " accept it; " + m.Frame.Number(t.Required) + " is needed."
		}
		m.Open = append(m.Open, row)
	}
	market, _ := marketIn(markets, m.Meter.Market)
	m.Market, m.Priced = market, v.meterPrices(m.Frame, m.Meter.Meter, market)
	if m.Frame.Awaits(market) && (m.Meter.Until == 0 || market.Series.Awaits(m.Meter.Until)) {
		m.Meter.fate = fate{"Waits for prices", "wait", "The gateway keeps new readings, and sends them again."}
	}
	m.Agreement = newer(v, api.GetAgreement.Of(m.Meter.Payer, m.Meter.Provider), stale()).Agreement
	m.Agreement.Lines = slices.DeleteFunc(m.Agreement.Lines, func(l api.AgreementLine) bool { return l.Market != m.Meter.Market })
	m.Conditions = slices.DeleteFunc(read(v, api.GetConditions, nil).Conditions, func(c api.Condition) bool { return c.Object != m.Meter.Meter.Meter })
}
