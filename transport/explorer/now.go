package explorer

import (
	"cmp"
	"html/template"
	"math/big"
	"slices"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/transport/api"
)

// nowView is the first page: the money of a provider or payer, what waits for somebody, and an overview of the
// rest for the others.
type nowView struct {
	Frame        frame
	Urgent       []concern
	Mine, Others []concern // what waits for the reader, and for others
	Earnings     *earnings // if the reader is a provider
	Payer        *api.PayerPosition
	payerOwes    string // for lost payouts and debits
	Fund         *fund
	manyDisputes bool // claims stand for their disputes
	committee
	Balance     *api.TreasuryBalance
	Chart       template.HTML
	Payments    []api.Disbursement
	Posted      []Posted
	Claims      []api.Claim // the newest; in a fund, only unfinished ones
	Receipts    []api.ListedReceipt
	Older       string // the journal goes on from here
	Markets     []marketWeek
	MoreMarkets bool        // there are more
	Payers      []api.Payer // those whose money ends first
}

// marketWeek is a market in the overview.
type marketWeek struct {
	api.Market
	Units, Gross string // delivered in a week
	Open         api.Uint64
}

func nowPage(v *visit) any {
	out := nowView{Frame: v.frame("Now", "Now")}
	if out.Frame.provisional {
		return nil // the reads depend on the reader's role, and nodes count refused ones against her
	}
	found := read(v, api.GetConditions, nil)
	critical := slices.IndexFunc(found.Conditions, func(c api.Condition) bool { return c.Severity != api.Critical })
	if critical < 0 {
		critical = len(found.Conditions)
	}
	out.Urgent = out.Frame.Concerns(found.Conditions[:critical])
	if out.personal() {
		out.readOwn(v)
		out.readMoney(v)
	} else {
		out.readMoney(v)
		out.readPosted(v)
		out.readTransfers(v)
		out.readMarkets(v)
		if out.Frame.ShowsGateways() {
			out.Payers = allowed(v, api.GetPayers, stale("soonest", "true", "limit", "5")).Payers
		}
		out.committee, _ = v.committee()
	}
	out.readClaims(v)
	out.addConditions(found.Conditions[critical:])
	if out.Frame.ShowsGateways() {
		out.Receipts, out.Older = v.receipts("", "", 8)
	}
	return out
}

// personal reports whether the reader wants to know about one account, and not about the machines.
func (n *nowView) personal() bool {
	return n.Frame.Reader.Role == api.KindProvider || n.Frame.Reader.Role == api.KindPayer
}

func (n *nowView) readOwn(v *visit) {
	if n.Frame.Reader.Role == api.KindProvider {
		own := v.earnings(n.Frame, n.Frame.Reader.Principal)
		n.Earnings = &own
		return
	}
	own := read(v, api.GetPayerPosition.Of(n.Frame.Reader.Principal), stale())
	n.Payer, n.payerOwes = &own, v.account(api.KindPayer, n.Frame.Reader.Principal).OwedPayouts
}

// readMoney reads the treasury's part of the page.
func (n *nowView) readMoney(v *visit) {
	if !n.Frame.Reader.Treasury || !n.Frame.showsTreasury() {
		return
	}
	if n.Balance = part(v, api.GetTreasuryBalance, stale()); n.Balance == nil {
		return
	}
	n.Chart = v.course(n.Frame, 110, false)
	n.Payments = allowed(v, api.GetDisbursements, stale("status", livePayments, "limit", "50")).Disbursements
	n.addVotes()
}

// shownConcerns is the number of open disputes and transfers from which on the page reads no more of them.
const shownConcerns = 100

// singleDisputes is the most disputes of a market that a fund lists one by one. A contest opens one for each row.
const singleDisputes = 3

// marketsShown is the number of markets in the overview.
const marketsShown = 8

// readMarkets reads what each market delivered in the last seven days.
func (n *nowView) readMarkets(v *visit) {
	markets := part(v, api.GetMarkets, stale())
	if markets == nil {
		return
	}
	progress := v.progress()
	for _, m := range markets.Markets {
		switch open := progress[m.Market].OpenDisputes; {
		case open > singleDisputes && !n.Frame.ShowsGateways():
			n.manyDisputes = true
		case open > 0 && len(n.Mine)+len(n.Others) < shownConcerns:
			n.readDisputes(v, m.Market)
		}
		if !n.Frame.ShowsGateways() {
			continue
		}
		if n.MoreMarkets = len(n.Markets) == marketsShown; n.MoreMarkets {
			continue
		}
		row := marketWeek{Market: m, Open: progress[m.Market].OpenReadings}
		days := part(v, api.GetMarketDays.Of(m.Market), stale("days", "7"))
		if days == nil {
			continue // a row without figures says nothing
		}
		row.Units, row.Gross = sumOf(days.Days)
		n.Markets = append(n.Markets, row)
	}
}

// sumOf adds up what was delivered on some days, and what it was worth.
func sumOf(days []api.MarketDay) (units, gross string) {
	sum, worth := new(big.Rat), "0"
	for _, d := range days {
		if n, ok := new(big.Rat).SetString(d.Units); ok {
			sum.Add(sum, n)
		}
		worth = total(worth, d.Gross)
	}
	return sum.FloatString(12), worth
}

// Verdict is the first sentence of the page.
func (n nowView) Verdict() string {
	switch {
	case len(n.Urgent) > 0:
		return needSomebody(len(n.Urgent)) + " now."
	case n.personal() && n.fundSentence() != "":
		return n.fundSentence()
	case n.personal() && !n.Frame.ShowsGateways():
		return "This page is incomplete."
	case n.Earnings != nil && n.Earnings.Available():
		return n.Frame.Amount(n.Earnings.Position.Totals.Available) + " can be paid out now."
	case n.Earnings != nil:
		return n.Earnings.Unavailable()
	case n.Payer != nil:
		return n.Frame.Amount(n.Payer.Balance) + " are left."
	case len(n.Mine) > 0:
		return n.waits()
	case len(n.Frame.Gaps()) > 0:
		return "This page is incomplete."
	case len(n.Others) > 0:
		return "Nothing is urgent."
	}
	return "All is well."
}

// Lead is the sentence below it.
func (n nowView) Lead() string {
	switch {
	case len(n.Urgent) > 0:
		return "Each has its next command. What is recorded already is not lost."
	case n.Payer != nil:
		return n.Frame.lasting(*n.Payer, n.payerOwes) + " " + n.waits()
	case n.Earnings != nil && n.Frame.Some(n.Earnings.Owes) && !n.Frame.ShowsGateways():
		return "You owe " + n.Frame.Amount(n.Earnings.Owes) + " for corrections, payouts or debits. " + n.waits()
	case n.Earnings != nil:
		return n.waits()
	}
	if said := n.fundSentence(); said != "" {
		return said + " " + n.waitsForOthers()
	}
	return n.ending() + n.waitsForOthers()
}

// fundSentence sums up the claims, if they are all that the cluster pays.
func (n nowView) fundSentence() string {
	if n.Frame.ShowsGateways() {
		return ""
	}
	return n.Fund.Sentence()
}

// waits counts what waits for the reader.
func (n nowView) waits() string {
	if len(n.Frame.Gaps()) > 0 {
		return atLeast(n.Mine, "you")
	}
	if len(n.Mine) == 0 {
		return "Nothing waits for you."
	}
	return things(len(n.Mine)) + " " + phrase.Verb(uint64(len(n.Mine)), "waits", "wait") + " for you."
}

func (n nowView) waitsForOthers() string {
	if len(n.Frame.Gaps()) > 0 {
		return atLeast(n.Others, "others")
	}
	if len(n.Others) == 0 {
		return "Nobody else has to do anything."
	}
	return things(len(n.Others)) + " " + phrase.Verb(uint64(len(n.Others)), "waits", "wait") + " for others."
}

// atLeast counts what waits for somebody, on a page with gaps.
func atLeast(known []concern, whom string) string {
	if len(known) == 0 {
		return "It is not known whether something waits for " + whom + "."
	}
	n := uint64(len(known))
	return "At least " + phrase.Count(n, "thing") + " " + phrase.Verb(n, "waits", "wait") + " for " + whom + "."
}

// ending names the payer whose money ends within a day.
func (n nowView) ending() string {
	const day = 24 * 60 * 60 * 1000
	if len(n.Payers) == 0 || n.Payers[0].LastsMs == nil || *n.Payers[0].LastsMs > day {
		return ""
	}
	first := n.Payers[0]
	return "The money of " + cmp.Or(first.DisplayName, first.Payer) + " lasts for only " + n.Frame.Lasts(first.LastsMs) + ". "
}
