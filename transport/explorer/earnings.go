package explorer

import (
	"cmp"
	"slices"

	"github.com/tallyvault/tallyvault/transport/api"
)

// earnings shows where the money of a provider is.
type earnings struct {
	Frame    frame
	Position api.Position
	Owes     string        // for lost payouts and debits
	Leaving  string        // the sum of the withdrawals that are not paid yet
	Disputes []api.Dispute // open ones
	ByClaims bool          // available money belongs to monthly claims, so she should not withdraw it
	// ClaimsUnknown is set if that may be so.
	ClaimsUnknown bool
}

// due is money that becomes available.
type due struct {
	At      int64
	Amount  string
	Payment string // the payment from the treasury, or "" for settlements
}

func (v *visit) earnings(f frame, provider string) earnings {
	out := earnings{Frame: f}
	out.Position = read(v, api.GetProviderPosition.Of(provider), stale("limit", "1"))
	out.Owes = v.account(api.KindProvider, provider).OwedPayouts
	out.readDisputes(v)
	if out.Available() {
		list, known := v.monthlyClaims(f, "provider", provider)
		out.ByClaims = slices.ContainsFunc(list.Claims, func(c api.Claim) bool { return c.Payable != "0" })
		out.ClaimsUnknown = !known
	}
	account := api.KindProvider + "/" + provider
	for _, w := range allowed(v, api.GetWithdrawals, stale("account", account, "state", openTransfers(), "limit", "1000")).Withdrawals {
		out.Leaving = total(out.Leaving, w.Amount)
	}
	return out
}

// readDisputes reads the open disputes about the provider's earnings.
func (e *earnings) readDisputes(v *visit) {
	if !e.Frame.Some(e.Position.Totals.Disputed) {
		return
	}
	for _, m := range e.Position.Markets[:min(len(e.Position.Markets), maxNamed)] {
		list := v.disputes("market", m.Market, "limit", "1000")
		e.Disputes = append(e.Disputes, slices.DeleteFunc(list, func(d api.Dispute) bool { return d.Provider != e.Position.Provider })...)
	}
}

// FirstDisputes returns the disputes that a page lists.
func (e earnings) FirstDisputes() []api.Dispute {
	if e.Frame.ShowsGateways() {
		return e.Disputes
	}
	return e.Disputes[:min(len(e.Disputes), singleDisputes)]
}

// NextSettlement is when the first confirmed readings are settled, or 0.
func (e earnings) NextSettlement() (at int64) {
	for _, m := range e.Position.Markets {
		if m.NextSettlementAt > 0 && (at == 0 || m.NextSettlementAt < at) {
			at = m.NextSettlementAt
		}
	}
	return at
}

// Due lists when held money becomes available: that of all markets by day, and payments from the treasury.
func (e earnings) Due() (list []due) {
	days := map[string]int{}
	for _, m := range e.Position.Markets {
		for _, d := range m.Due {
			if i, known := days[d.Date]; known {
				list[i].Amount, list[i].At = total(list[i].Amount, d.Amount), max(list[i].At, d.At)
				continue
			}
			days[d.Date] = len(list)
			list = append(list, due{At: d.At, Amount: d.Amount})
		}
	}
	for _, d := range e.Position.Payments {
		row := due{Amount: d.Amount, Payment: d.Disbursement}
		if d.Due != nil {
			row.At = d.Due.At
		}
		list = append(list, row)
	}
	slices.SortFunc(list, func(a, b due) int { return cmp.Compare(a.At, b.At) })
	return list
}

// Available reports whether there is money to withdraw.
func (e earnings) Available() bool {
	return e.Position.Totals.Available != "0" && !e.Frame.Some(e.Owes)
}

// Unavailable says why there is none.
func (e earnings) Unavailable() string {
	if e.Frame.Some(e.Owes) {
		return "Nothing can be paid out while " + e.Frame.Amount(e.Owes) + " are owed."
	}
	return "Nothing can be paid out yet."
}

// Withdraw is the command that asks for all available money.
func (e earnings) Withdraw() *suggestion {
	amount, provider := e.Frame.money.Plain(e.Position.Totals.Available), e.Position.Provider
	if e.Frame.Own && e.Frame.Reader.Principal == provider { // her program knows the file of her key
		return e.Frame.Command("tallyvault treasury withdraw --amount %s --payee IBAN", amount)
	}
	return e.Frame.Command("tallyvault treasury withdraw --amount %s --payee IBAN --key %s", amount, provider+".key")
}
