package twin

import (
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
)

// checkInvariants compares the API with the model. The auditor's books are compared after each entry.
func (h *history) checkInvariants() {
	a := h.claims()
	if a.checked {
		return
	}
	a.checked = true
	shown := map[rowName]bool{}
	for _, c := range a.list.Claims {
		n := parse(c)
		for _, w := range a.Rows[n] {
			h.checkRow(n, w)
			shown[rowName{w.Meter, n.Month}] = true
		}
		h.checkMoney(n, c)
	}
	for n, w := range h.rows {
		if !shown[n] && w.stated() > 0 {
			h.fail("invariant 2: %v is in no claim", n)
		}
	}
	for _, m := range meters {
		h.checkMeter(m, a)
	}
	h.checkBalance(a.list)
}

// checkRow compares the units of a row with its sheet, its verdict and the decisions.
func (h *history) checkRow(n claim.Name, shown api.ClaimRow) {
	w := h.row(rowName{shown.Meter, n.Month})
	units := func(p api.ClaimPart) int64 { return unitsOf(shown, p) }
	if counts := units(shown.Owed) + units(shown.Beyond); counts != w.counts {
		h.fail("invariant 1 or 2: %s of %s counts %d units, want %d: %s", shown.Meter, n, counts, w.counts, jsonOf(shown))
	}
	for _, p := range []api.ClaimPart{shown.Claimed, shown.Struck, shown.Owed, shown.Refunded, shown.Corrected, shown.Cut, shown.Forfeited, shown.Added} {
		if units(p) < 0 || centsIn(p.Amount) < 0 {
			h.fail("invariant 5: %s of %s has a part below zero: %s", shown.Meter, n, jsonOf(shown))
		}
	}
	hasLeft := func(oracle string) bool { return !slices.Contains(h.oracles, oracle) }
	if shown.Stage == api.ClaimVerifying && slices.ContainsFunc(shown.Awaits, hasLeft) {
		h.fail("invariant 1: %s of %s waits for an oracle who has left: %s", shown.Meter, n, jsonOf(shown))
	}
	failedAgain := isHouse(shown.Meter) && w.decided && units(shown.Claimed) == 0 // it leaves no trace in the receipts
	if shown.Stage == api.ClaimReturned || failedAgain {
		return
	}
	if units(shown.Claimed) != w.stated() {
		h.fail("invariant 1: %s of %s claims %d units, and its sheet %d: %s", shown.Meter, n, units(shown.Claimed), w.stated(), jsonOf(shown))
	}
	if !h.disturbed[shown.Meter] {
		h.checkValue(n, shown, w)
	}
}

// checkValue compares the amounts of a row with the prices of its month. Each receipt may round by one cent.
func (h *history) checkValue(n claim.Name, shown api.ClaimRow, w *row) {
	valueOf := func(units, at int64) int64 {
		if isHouse(shown.Meter) {
			return units * housePrice
		}
		return units * h.tariff.at(at) / kWh
	}
	claimed, slack := int64(0), w.roundings+2
	for _, s := range w.statements {
		claimed += valueOf(s.units, s.at)
	}
	if got := centsIn(shown.Claimed.Amount); got < claimed-slack || got > claimed+slack {
		h.fail("invariant 1: %s of %s claims %d cents, want %d: %s", shown.Meter, n, got, claimed, jsonOf(shown))
	}
	first, last := valueOf(w.counts, (n.Month-1).End()+1), valueOf(w.counts, n.Month.End())
	if got := centsIn(shown.Owed.Amount); got < min(first, last)-slack || got > max(first, last)+slack {
		h.fail("invariant 1: %s of %s is owed %d cents, want %d to %d: %s", shown.Meter, n, got, first, last, jsonOf(shown))
	}
}

// checkFits follows a file that was sent as soon as it was planned.
func (h *history) checkFits(n claim.Name, file []line) {
	for _, w := range h.claims().Rows[n] {
		hasOracles := h.ticks > h.replacedAt+epochTicks // a successor's weight counts from the next epoch
		isStuck := w.Why == api.ClaimMisfit || w.Why == api.ClaimNoQuorum && hasOracles
		if isStuck && slices.ContainsFunc(file, func(l line) bool { return l.meter == w.Meter }) {
			h.fail("invariant 1: %s of %s is still returned although its file was given again: %s", w.Meter, n, jsonOf(w))
		}
	}
}

// checkMeter adds up the months of a meter.
func (h *history) checkMeter(m meter, a *answers) {
	var owed, waiting, forfeited int64
	for _, rows := range a.Rows {
		if at := slices.IndexFunc(rows, func(w api.ClaimRow) bool { return w.Meter == m.id }); at >= 0 {
			w := rows[at]
			owed += unitsOf(w, w.Owed)
			waiting += unitsOf(w, w.Cut) - unitsOf(w, w.Added)
			forfeited += unitsOf(w, w.Forfeited)
		}
	}
	state, _ := h.view().Oracle().Meter(m.id)
	switch {
	case isHouse(m.id) && owed+waiting > 1:
		h.fail("invariant 1: house %s counts %d times, and waits %d times", m.id, owed, waiting)
	case waiting != int64(state.Waiting):
		h.fail("invariant 2: the claims say that %d units of %s wait, and the rules will credit %d", waiting, m.id, state.Waiting)
	case forfeited > 0 && !h.doubted[m.id]:
		h.fail("invariant 2: %d units of %s are forfeited without a false reading or a rebase", forfeited, m.id)
	case forfeited > 0:
		h.seenOnce("forfeited units")
	}
}

// checkMoney compares the money of a claim with the receipts and the bank.
func (h *history) checkMoney(n claim.Name, c api.Claim) {
	a := c.Amounts
	sum := -centsIn(a.Overpaid)
	for _, part := range []string{a.Rehearsed, a.Fee, a.Unfunded, a.Held, c.Payable, a.Sent, a.Paid, a.SetOff} {
		if sum += centsIn(part); centsIn(part) < 0 || centsIn(a.Overpaid) < 0 {
			h.fail("invariant 5: %s has a part below zero: %s", n, jsonOf(c))
		}
	}
	owed, sent, paid := h.owed[n], h.centsOf(n, "sent", "unknown", "failed"), h.centsOf(n, "paid")
	switch {
	case centsIn(a.Owed) != owed || centsIn(a.Accepted)-centsIn(a.Refunded)-centsIn(a.Corrected) != owed:
		h.fail("invariant 5: the receipts of %s owe %d: %s", n, owed, jsonOf(c))
	case sum != owed:
		h.fail("invariant 5: the parts of %s add up to %d: %s", n, sum, jsonOf(c))
	case centsIn(a.Sent) != sent || centsIn(a.Paid) != paid:
		h.fail("invariant 5: the bank has %d sent and %d paid for %s: %s", sent, paid, n, jsonOf(c))
	case slices.ContainsFunc(c.Results, func(r api.ClaimResults) bool { return r.Market == "" }):
		h.fail("%s has a market without a name: %s", n, jsonOf(c))
	case a.SetOff != "0":
		h.seenOnce("set-off")
	}
}

func (h *history) checkBalance(list api.ClaimList) {
	var payable, setOff int64
	for _, c := range list.Claims {
		payable += centsIn(c.Payable)
		setOff += centsIn(c.Amounts.SetOff)
	}
	if setOff > h.outflows {
		h.fail("invariant 5: %d are set off, and only %d left the account in other ways", setOff, h.outflows)
	}
	for _, a := range list.Accounts {
		if other := centsIn(a.Other); other < 0 || payable+other != h.balance() {
			h.fail("invariant 5: %d are payable and %d other money, but the balance is %d", payable, other, h.balance())
		}
	}
}

// checkPayment judges a new transfer of a claim. The answers are still those before its command.
func (h *history) checkPayment(t *transfer) {
	if h.recovering { // the bank has made it already
		return
	}
	before := h.before.list.Claims
	c := before[slices.IndexFunc(before, func(c api.Claim) bool { return parse(c) == t.claim })]
	if t.cents > centsIn(c.Payable) {
		h.fail("invariant 3: %d are paid, and only %s were payable: %s", t.cents, c.Payable, jsonOf(c))
	}
	part, prepared := 1, h.prepared[h.paying.Identity()]
	for i, other := range h.transfers {
		if other.claim != t.claim {
			continue
		}
		if part++; prepared.isPlanned && i >= prepared.transfers {
			h.fail("invariant 4: %s and %s were prepared from one state, and both pass", other.reference, t.reference)
		}
	}
	if !strings.EqualFold(t.reference, t.claim.Reference(part)) { // the next part could then be checked against the same state
		h.fail("invariant 4: %s passes before part %d", t.reference, part)
	}
	h.checkWaitingCommands()
}

// checkWaitingCommands compares the state after a payment with the commands that wait for the delay.
func (h *history) checkWaitingCommands() {
	left := h.balance() - cents(h.view().Book().Owed(account))
	for _, d := range h.view().Delayed() {
		switch waiting := d.Command.Body().(type) {
		case *fsm.SetAccount:
			h.fail("invariant 3: a payment goes to an account that is being replaced")
		case *fsm.Debit:
			left -= cents(waiting.Amount)
		case *fsm.Correct:
			for _, row := range waiting.Rows {
				left -= cents(row.Amount)
			}
		}
	}
	if left < 0 {
		h.fail("invariant 3: a payment takes %d that are owed, or that a waiting command takes", -left)
	}
}

// checkAllPaid is the check at the end.
func (h *history) checkAllPaid() {
	owed := map[string]int64{}
	for _, c := range h.claims().list.Claims {
		a := c.Amounts
		if a.Unfunded != "0" || a.Held != "0" || c.Payable != "0" || a.Sent != "0" || centsIn(a.Overpaid) > centsIn(a.Corrected) {
			h.fail("%s is not paid in the end: %s", c.Name(), jsonOf(c))
		}
		owed[c.Payer] += centsIn(a.Owed)
	}
	for _, payer := range payers {
		if used := centsIn(h.read(payer).Agreement.Used); used != owed[payer] {
			h.fail("the agreement of %s has used %d, and its claims owe %d", payer, used, owed[payer])
		}
	}
}
