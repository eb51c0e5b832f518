package twin

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/fund"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// setUp activates rules 2, and registers the company. Ceilings and tranches may be too low for all months.
func (h *history) setUp() {
	h.tick(time.Hour)
	h.activateRules()
	h.tick(time.Hour)
	inMonth := firstMonth + claim.Month(1+h.random.IntN(6))
	h.tariff.changes = [2]int64{inMonth.End() - (10 * day).Milliseconds(), (inMonth + claim.Month(1+h.random.IntN(6))).End()}
	for i := range h.tariff.cents {
		h.tariff.cents[i] = 10 + h.random.Int64N(15)
	}
	for _, payer := range payers {
		h.ceilings[payer] = 2_000 + h.random.Int64N(20_000)
		h.setAgreement(payer)
		h.deposit("payer/"+payer, 1+h.random.Int64N(25_000), "first tranche of "+payer)
	}
	var changes []fsm.MeterChange
	for _, m := range meters {
		change := fsm.MeterChange{
			Meter: m.id, Market: new("mwh"), Provider: new(company), Payer: &m.payer, Decimals: new(uint8(6)), Capacity: new(uint64(2 * kWh)),
			CountsFrom: new(founded.UnixMilli()), Start: new(uint64(0)), IntervalMs: new(time.Hour.Milliseconds()),
		}
		if isHouse(m.id) {
			change.Market, change.Decimals, change.Capacity, change.Highest = new("connections"), new(uint8(0)), new(uint64(1)), new(uint64(1))
		}
		changes = append(changes, change)
	}
	h.decree(&fsm.SetMeters{Meters: changes})
	h.decree(&fsm.SetAccount{Principal: company, Address: "Sola Ltd, account 1"})
	delay := uint64(h.random.IntN(3))
	h.decree(&fsm.SetAdminRules{Threshold: 2, DelayEpochs: delay})
	h.delayed = delay > 0
}

func (h *history) setAgreement(payer string) {
	before, _ := h.view().Oracle().Agreement(payer, company)
	lines := []fsm.AgreementLine{{Market: "connections", From: founded.UnixMilli(), UnitPrice: new(uint64(housePrice))}}
	times := []int64{founded.UnixMilli(), h.tariff.changes[0], h.tariff.changes[1], 0}
	for i, cents := range h.tariff.cents {
		lines = append(lines, fsm.AgreementLine{Market: "mwh", From: times[i], Until: times[i+1], UnitPrice: new(uint64(cents * 1_000))})
	}
	h.decree(&fsm.SetAgreement{Payer: payer, Provider: company, Version: before.Version + 1, Lines: lines, Ceiling: new(amountOf(h.ceilings[payer]))})
}

func (h *history) raiseCeiling() {
	payer, _ := pick(h, payers)
	h.ceilings[payer] += h.random.Int64N(6_000)
	h.setAgreement(payer)
}

func (h *history) fundPayer() {
	payer, _ := pick(h, payers)
	h.deposit("payer/"+payer, 1+h.random.Int64N(20_000), fmt.Sprint("tranche ", h.nonce))
}

// rebase sets a meter's register back to zero, as after the exchange of its device.
func (h *history) rebase() {
	m, _ := h.view().Oracle().Meter(meters[h.random.IntN(3)].id)
	h.doubted[m.ID], h.disturbed[m.ID] = true, true
	h.post(&fsm.RebaseMeter{Meter: m.ID, MeasuredAt: m.BaseMeasuredAt, Reason: oracle.RebaseSwap})
}

// activateRules raises the rules by one step, which takes effect with the next tick.
func (h *history) activateRules() {
	next, known := fsm.RulesNumbered(h.view().Rules() + 1)
	if _, waits := h.view().Raise(); known && !waits {
		h.decree(&fsm.RaiseRules{Rules: next.Number, Release: next.Release})
	}
}

// restart continues from a snapshot, and may lose the index. The claims must stay the same.
func (h *history) restart() {
	before := h.readAgain()
	h.check(h.node.Restart())
	h.check(h.node.ResetIndex())
	if after := h.readAgain(); !reflect.DeepEqual(before.list.Claims, after.list.Claims) || !reflect.DeepEqual(before.Rows, after.Rows) {
		h.fail("a new index states other claims:\n%s\n%s", jsonOf(before.list), jsonOf(after.list))
	}
	h.count("restart")
}

// finish lets everybody end her work without delay or mistake, with enough money and room.
func (h *history) finish() {
	h.say("the end begins")
	h.finishing, h.waiting, h.posted, h.awayUntil = true, nil, nil, time.Time{}
	for _, payer := range payers {
		h.ceilings[payer] += 1_000_000
		h.setAgreement(payer)
		h.deposit("payer/"+payer, 1_000_000, "last tranche of "+payer)
	}
	h.waitTicks(2 * epochTicks)
	for month := firstMonth; month < h.month(); month++ {
		for _, payer := range payers {
			h.finishVerdicts(nameOf(payer, month))
		}
	}
	for range 2 { // a dispute may end by silence, and a recovery prolongs the windows
		h.waitTicks(expiryTicks + windowTicks)
	}
	h.repay()
	for _, w := range h.withdrawals(treasury.Failed, treasury.Requested) {
		h.decree(&fsm.Recall{Withdrawals: [][32]byte{w.ID}})
	}
	h.finishPayments()
	h.restart()
	h.checkAllPaid()
	h.checkAllProofs()
}

func (h *history) waitTicks(n int) {
	for range n {
		h.tick(time.Minute)
	}
	h.checkInvariants()
}

// finishVerdicts sends the returned rows of a claim again, and decides all its rows.
func (h *history) finishVerdicts(n claim.Name) {
	if h.files[n] == nil {
		h.files[n] = h.writeFile(n)
	}
	if h.now.Sub(time.UnixMilli(n.Month.End())) <= oldestReading {
		h.giveFile(n, h.files[n])
		h.checkInvariants()
	}
	if slices.ContainsFunc(h.claims().Rows[n], awaits(h.oracles[0])) {
		h.sign(n)
	}
	if len(h.oracles) > 1 && slices.ContainsFunc(h.claims().Rows[n], awaits(h.oracles[1])) {
		h.repeatVerdicts(n)
	}
	h.checkInvariants()
	rows := h.claims().Rows[n]
	if slices.ContainsFunc(rows, func(w api.ClaimRow) bool { return h.waitsForAnExpiry(n, w.Meter) }) {
		return // months are signed in order, and a sheet as a whole
	}
	for _, w := range rows {
		if w.Stage == api.ClaimVerifying && !h.waitsForAnOldMonth(n, w) {
			h.fail("meter %s of %s cannot be decided: %s", w.Meter, n, jsonOf(w))
		}
	}
}

// waitsForAnExpiry reports whether a meter has an open reading of an earlier month that is too old to be sent again.
func (h *history) waitsForAnExpiry(n claim.Name, meter string) (waits bool) {
	h.view().Oracle().LiveReadingsOfMeter(meter, 0, func(r oracle.Reading) bool {
		month := claim.MonthOf(r.MeasuredAt)
		begins := time.UnixMilli((month - 1).End()) // it may need a reading that opens it
		waits = month < n.Month && h.now.Sub(begins) > oldestReading
		return false
	})
	return waits
}

// waitsForAnOldMonth reports whether a row follows a returned month with a lower price, which is too old to be sent again.
// Signing it would pay too little, and these admins never raise the market's limit.
func (h *history) waitsForAnOldMonth(n claim.Name, w api.ClaimRow) bool {
	return slices.ContainsFunc(w.Before, func(e api.ClaimEvent) bool {
		month := must(claim.ParseMonth(e.Month))
		isTooOld := h.now.Sub(time.UnixMilli(month.End())) > oldestReading
		wasCheaper := h.tariff.at((month-1).End()+1) < h.tariff.at(n.Month.End())
		return e.Event == api.ClaimReturned && month < n.Month && isTooOld && wasCheaper
	})
}

// finishPayments pays each claim as its next part.
func (h *history) finishPayments() {
	for _, c := range h.claims().list.Claims {
		if c.Payable == "0" {
			continue
		}
		if rows := h.planPayment(c, fund.Order{Part: c.NextPart}); len(rows) > 0 {
			h.post(&fsm.Payout{Payouts: rows})
		}
		h.approvePosted()
	}
	for _, w := range h.withdrawals(treasury.Sent, treasury.Unknown) {
		h.answer(w)
	}
	h.checkInvariants()
}
