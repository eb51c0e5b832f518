package treasury

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// twin is the slow twin of budgets, addresses, withdrawals, debits, owed payouts, takes and lines. It predicts whether
// each operation is accepted, and computes all money with plain maps. It only follows the steps of disbursements, and
// checks each.
type twin struct {
	t      *testing.T
	seen   map[string]int // situations that were reached
	rules2 bool
	rules4 bool
	paused bool
	height uint64 // the cluster's
	blocks uint64 // the treasury's

	money                                  map[AccountID]int64
	accrued, executed, compensated, debits int64
	withdrawals                            map[ID]*twinPayment
	owed                                   map[string]twinPayment // by reference in lower case
	used                                   map[string]bool
	addresses                              map[AccountID]string
	budgets                                map[AccountID]twinBudget
	executions                             []twinExecution
	disbursements                          map[ID]*twinDisbursement
	lines                                  map[twinLineID]twinLine
}

type twinPayment struct {
	id      ID
	account AccountID
	amount  int64
	payee   string
	state   WithdrawalState
	sent    bool

	reference string // of the latest payout, in lower case
	taken     Take
}

type twinBudget struct {
	amount int64
	epochs uint64
	first  int // the number of executions before its creation
}

type twinExecution struct {
	epoch  uint64
	to     AccountID
	amount int64
}

type twinDisbursement struct {
	twinPayment
	status     Status
	executable uint64
	delayed    bool // a pause has moved its retry
}

// recipients names the recipient behind each address of the histories.
var recipients = map[string]string{"AT 1": "first", "at-1": "first", "AT 2": "second", "Łódź": "third", "łódź": "fourth"}

func (w *twin) move(from, to AccountID, amount int64) {
	w.money[from] -= amount
	w.money[to] += amount
}

func (w *twin) isNew(reference string) bool {
	_, owed := w.owed[strings.ToLower(reference)]
	return !owed && !w.used[strings.ToLower(reference)]
}

// firstOwed returns the first reference of an owed payout that matches.
func (w *twin) firstOwed(matches func(twinPayment) bool) (string, bool) {
	for _, reference := range slices.Sorted(maps.Keys(w.owed)) {
		if matches(w.owed[reference]) {
			return reference, true
		}
	}
	return "", false
}

func (w *twin) owedLike(p twinPayment) (string, bool) {
	return w.firstOwed(func(o twinPayment) bool { return p.account.IsPayee() && o.account == p.account && o.amount == p.amount })
}

func (w *twin) setAside() (sum int64) {
	for _, p := range w.owed {
		if w.rules2 && (p.account == Treasury || p.account.IsPayee()) {
			sum += p.amount
		}
	}
	return sum
}

func (w *twin) owes(account AccountID) bool {
	_, owes := w.firstOwed(func(p twinPayment) bool { return p.account == account && !account.IsPayee() })
	return owes
}

// mayLeave reports whether money of an account may go to an address.
func (w *twin) mayLeave(account AccountID, payee string) bool {
	registered, has := w.addresses[account]
	if has && recipients[registered] != recipients[payee] {
		w.seen["another address is refused"]++
		return false
	}
	return !w.owes(account) && !w.paused
}

func (w *twin) withdraw(p twinPayment) bool {
	if !w.mayLeave(p.account, p.payee) || w.money[p.account] < p.amount {
		return false
	}
	p.state = Requested
	w.withdrawals[p.id] = &p
	w.move(p.account, Leaving, p.amount)
	return true
}

func (w *twin) waits(id ID) bool {
	p := w.withdrawals[id]
	return p != nil && (p.state == Requested || p.state == Failed)
}

func (w *twin) payout(id ID, reference string) bool {
	p := w.withdrawals[id]
	if !w.waits(id) || !w.mayLeave(p.account, p.payee) || !w.isNew(reference) || w.heldBack(p) {
		return false
	}
	p.reference, p.taken = strings.ToLower(reference), Take{}
	p.state, p.sent, w.used[p.reference] = Sent, true, true
	return true
}

func (w *twin) payOutAtOnce(p twinPayment, reference string) bool {
	return w.addresses[p.account] != "" && w.isNew(reference) && !w.heldBack(&p) && w.withdraw(p) && w.payout(p.id, reference)
}

func (w *twin) recall(ids ...ID) bool {
	for i, id := range ids {
		if !w.waits(id) || slices.Contains(ids[:i], id) {
			return false
		}
	}
	for _, id := range ids {
		p := w.withdrawals[id]
		if p.state = Recalled; p.account.IsPayee() {
			w.seen["a payee's withdrawal is recalled"]++
			p.account, w.compensated = Treasury, w.compensated+p.amount
		}
		if w.move(Leaving, p.account, p.amount); !p.sent {
			delete(w.withdrawals, id)
		}
	}
	return true
}

// paid books a withdrawal whose money is in the account leaving as paid.
func (w *twin) paid(p *twinPayment, reference string) {
	reference = strings.ToLower(reference)
	delete(w.owed, reference)
	if p.reference != reference { // it is a new payout
		p.reference, p.taken = reference, Take{}
	}
	p.state, p.sent, w.used[reference], w.withdrawals[p.id] = Paid, true, true, p
	w.move(Leaving, External(Asset), p.amount)
}

// debitOrOwe takes money from an account, or notes it as owed.
func (w *twin) debitOrOwe(p twinPayment, reference string) {
	if p.account.IsPayee() || w.money[p.account] < p.amount {
		w.owed[strings.ToLower(reference)] = p
		return
	}
	if p.account == Treasury {
		w.debits += p.amount
	}
	w.move(p.account, Leaving, p.amount)
	w.paid(&p, reference)
}

func (w *twin) debit(p twinPayment, reference string) bool {
	old, owed := w.owed[strings.ToLower(reference)]
	replaces := owed && p.account == Treasury && old.account != Treasury && old.amount == p.amount
	if p.account.IsPayee() || !replaces && !w.isNew(reference) {
		return false
	}
	if replaces {
		w.seen["a debit replaces an owed payout"]++
	}
	w.debitOrOwe(p, reference)
	return true
}

func (w *twin) lostPayout(p twinPayment, reference string) bool {
	if p.account == Treasury || !w.isNew(reference) {
		return false
	}
	var recalled []ID
	money := w.money[p.account]
	for _, id := range w.ids() {
		f := w.withdrawals[id]
		if f.state != Failed || f.account != p.account {
			continue
		}
		if f.amount == p.amount && (!w.rules2 || recipients[f.payee] == recipients[p.payee]) {
			w.seen["a lost payout pays a failed withdrawal"]++
			w.paid(f, reference)
			return true
		}
		if f.amount == p.amount {
			w.seen["a lost payout has another address"]++
		}
		if money < p.amount {
			money, recalled = money+f.amount, append(recalled, id)
		}
	}
	if money >= p.amount && !p.account.IsPayee() {
		w.recall(recalled...)
	}
	w.debitOrOwe(p, reference)
	return true
}

// collect debits everything that is owed and covered.
func (w *twin) collect() {
	for {
		reference, covered := w.firstOwed(func(p twinPayment) bool { return !p.account.IsPayee() && w.money[p.account] >= p.amount })
		if !covered {
			return
		}
		w.seen["owed money is collected from "+string(w.owed[reference].account)]++
		w.debitOrOwe(w.owed[reference], reference)
	}
}

func (w *twin) ids() []ID {
	return slices.SortedFunc(maps.Keys(w.withdrawals), func(a, b ID) int { return slices.Compare(a[:], b[:]) })
}

func (w *twin) setBudget(to AccountID, amount int64, epochs uint64) bool {
	old, known := w.budgets[to]
	if !known {
		old.first = len(w.executions)
	}
	if w.budgets[to] = (twinBudget{amount, epochs, old.first}); epochs == 0 {
		delete(w.budgets, to)
	}
	return known || epochs > 0
}

// spent adds up the executions in the present period of a budget.
func (w *twin) spent(to AccountID) (sum int64) {
	g := w.budgets[to]
	for _, e := range w.executions[g.first:] {
		if (to == "" || to == e.to) && w.height/10-e.epoch < g.epochs {
			sum += e.amount
		}
	}
	return sum
}

func (w *twin) fitsBudgets(p twinPayment) bool {
	for to, g := range w.budgets {
		if (to == "" || to == p.account) && w.spent(to)+p.amount > g.amount {
			return false
		}
	}
	return true
}

func (w *twin) canReserve(p twinPayment) bool {
	aside := w.setAside()
	if _, like := w.owedLike(p); like && w.rules2 {
		aside -= p.amount
	}
	return w.money[Treasury]-aside >= p.amount
}

// follow checks one step of a disbursement, and moves its money.
func (w *twin) follow(s DisbursementStep) {
	d := w.disbursements[s.ID]
	if d == nil {
		d = &twinDisbursement{twinPayment: twinPayment{id: s.ID, account: s.Body.Destination, amount: int64(s.Body.Amount.Lo), payee: s.Body.Payee}}
		w.disbursements[s.ID] = d
	}
	switch s.Action {
	case ActReserve:
		if !w.canReserve(d.twinPayment) {
			w.t.Fatalf("%d are reserved of %d, with %d set aside", d.amount, w.money[Treasury], w.setAside())
		}
		w.move(Treasury, TreasuryReserved, d.amount)
	case ActTimelock:
		d.executable = w.blocks + 10
	case ActFail:
		d.delayed = false
	case ActExecute:
		w.execute(d)
	case ActRollback:
		w.move(d.account.Held(), Treasury, d.amount)
		w.compensated += d.amount
	case ActFinalize:
		w.finalize(d.twinPayment)
	case ActExpire:
		if d.status == Timelocked {
			w.seen["a payment expires because of a budget"]++
			w.move(TreasuryReserved, Treasury, d.amount)
		}
	default:
	}
	d.status = s.Status
}

func (w *twin) execute(d *twinDisbursement) {
	if !w.fitsBudgets(d.twinPayment) {
		w.t.Fatalf("%d to %s exceed a budget of %+v, after %+v", d.amount, d.account, w.budgets, w.executions)
	}
	if w.blocks > d.executable {
		w.seen["a payment fits a budget later"]++
	}
	w.executions, w.executed = append(w.executions, twinExecution{w.height / 10, d.account, d.amount}), w.executed+d.amount
	w.move(TreasuryReserved, d.account.Held(), d.amount)
}

func (w *twin) finalize(p twinPayment) {
	if w.move(p.account.Held(), p.account, p.amount); !p.account.IsPayee() {
		return
	}
	w.move(p.account, Leaving, p.amount)
	p.state, w.withdrawals[p.id] = Requested, &p
	if reference, like := w.owedLike(p); like {
		w.seen["a disbursement repeats an owed payout"]++
		w.paid(&p, reference)
	}
}

// checkProgress runs when nothing is due. No payment may wait for money or a budget that it has.
func (w *twin) checkProgress() {
	for _, d := range w.disbursements {
		switch {
		case w.paused:
			d.delayed = true
		case d.status == Queued && w.canReserve(d.twinPayment):
			w.t.Fatalf("%d wait although %d are free and %d set aside", d.amount, w.money[Treasury], w.setAside())
		case d.status == Queued && w.money[Treasury] >= d.amount:
			w.seen["a payment waits for money that is set aside"]++
		case d.status == Timelocked && w.blocks >= d.executable && !d.delayed && w.fitsBudgets(d.twinPayment):
			w.t.Fatalf("%d to %s fit %+v at height %d, and are not executed", d.amount, d.account, w.budgets, w.height)
		}
	}
}

// compare compares a book and its ledger with the twin.
func (w *twin) compare(b *Book, l *Ledger) {
	w.t.Helper()
	equal := func(what any, got Amount, want int64) {
		if w.t.Helper(); got != units(uint64(max(want, -want))) {
			w.t.Fatalf("%v: %v, want %d", what, got, want)
		}
	}
	for id, want := range w.money {
		a, _ := l.Account(id)
		got, _ := a.Balance()
		equal(id, got, want)
	}
	figures := b.Balance()
	equal("debited", figures.Debited, w.debits)
	equal("compensated", figures.Compensated, w.compensated)
	equal("current", figures.Current, w.accrued-w.executed+w.compensated-w.debits)
	equal("set aside", figures.SetAside, w.setAside())
	var history Amount
	b.History(0, func(f Flow) bool { history = history.Add(f.Debited); return true })
	equal("debited in all epochs", history, w.debits)
	for g := range b.Budgets {
		equal("spent of budget "+g.Destination, g.Spent(w.height/10), w.spent(g.Destination))
	}
	if b.withdrawals.Len() != len(w.withdrawals) || b.owed.Len() != len(w.owed) || b.budgets.Len() != len(w.budgets) {
		w.t.Fatalf("%d withdrawals, %d owed payouts and %d budgets", b.withdrawals.Len(), b.owed.Len(), b.budgets.Len())
	}
	for id, want := range w.withdrawals {
		if got, _ := b.Withdrawal(id); got == nil || got.State != want.state || got.Account != want.account || got.Payee != want.payee || got.Taken != want.taken {
			w.t.Fatalf("withdrawal %+v, want %+v", got, want)
		}
	}
	for reference, want := range w.owed {
		if got, _ := b.OwedPayout(reference); got.Account != want.account || got.Amount != units(uint64(want.amount)) {
			w.t.Fatalf("owed payout %+v, want %+v", got, want)
		}
	}
	w.compareLines(b)
}
