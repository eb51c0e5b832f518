package sepa

import "strings"

// Answer is what the files of a bank say.
type Answer struct {
	Bookings []Booking
	Balances []Balance // only in a statement
}

// Balance is the booked balance of an account before or after the bookings of a statement.
type Balance struct {
	Closing  bool
	Date     string // 2026-11-30
	Amount   string // with a point, and a minus for a debt
	Currency string
}

type balance struct {
	Kind   string `xml:"Tp>CdOrPrtry>Cd"`
	Amount money  `xml:"Amt"`
	Sign   string `xml:"CdtDbtInd"`
	Date   string `xml:"Dt>Dt"`
	Moment string `xml:"Dt>DtTm"`
}

// balances returns the balance, or nothing if it is of another kind, such as the available one.
func (b balance) balances() []Balance {
	kind := strings.TrimSpace(b.Kind)
	if kind != "OPBD" && kind != "PRCD" && kind != "CLBD" {
		return nil
	}
	day := first(b.Date, b.Moment)
	found := Balance{Closing: kind == "CLBD", Date: day[:min(len(day), len("2006-01-02"))], Amount: strings.TrimSpace(b.Amount.Value), Currency: b.Amount.Currency}
	if strings.TrimSpace(b.Sign) == "DBIT" {
		found.Amount = "-" + found.Amount
	}
	return []Balance{found}
}
