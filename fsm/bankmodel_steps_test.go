package fsm

import (
	"math/rand/v2"
	"slices"

	"github.com/tallyvault/tallyvault/treasury"
)

// bankSteps are the steps of the model, with their shares of 100. A step does nothing if the state has no use for it.
var bankSteps = []struct {
	share int
	take  func(*bankModel)
}{
	{14, func(m *bankModel) { m.propose(m.anyInvoice()) }},
	{10, (*bankModel).vote},
	{10, (*bankModel).waitADay},
	{3, (*bankModel).stopAPayment},
	{8, (*bankModel).postPayout},
	{2, (*bankModel).payOutAtOnce},
	{8, (*bankModel).postStatement},
	{17, (*bankModel).approve},
	{10, (*bankModel).writeAFile},
	{6, (*bankModel).upload},
	{3, (*bankModel).replaceALostFile},
	{1, (*bankModel).payByHand},
	{5, (*bankModel).returnATransfer},
	{1, (*bankModel).bookAFeeOrGift},
	{1, (*bankModel).recordWithAnOldClient},
	{1, (*bankModel).restart},
}

func (m *bankModel) step() {
	n := m.IntN(100)
	for _, s := range bankSteps {
		if n -= s.share; n < 0 {
			s.take(m)
			return
		}
	}
}

// takeAny removes a random element from a list, if it has one.
func takeAny[T any](r *rand.Rand, list *[]T) (element T, found bool) {
	if len(*list) == 0 {
		return element, false
	}
	i := r.IntN(len(*list))
	element, *list = (*list)[i], slices.Concat((*list)[:i], (*list)[i+1:])
	return element, true
}

// oneOfTheLast draws from the last elements of a list that is not empty.
func oneOfTheLast[T any](r *rand.Rand, n int, list []T) T {
	return list[len(list)-1-r.IntN(min(n, len(list)))]
}

func (m *bankModel) anyInvoice() *modelInvoice { return m.invoices[m.IntN(len(m.invoices))] }

// hasPayment is the clients' check of an invoice: a payment of it is under way, or was made and has not come back.
func (m *bankModel) hasPayment(v *modelInvoice) bool {
	return slices.ContainsFunc(m.proposals, func(id treasury.ID) bool {
		d, known := m.m.state.book.Get(id)
		if !known || m.invoiceOf[id] != v {
			return false
		}
		w, final := m.m.state.book.Withdrawal(id)
		if !final || w.State == treasury.Recalled {
			return d.Status.Live()
		}
		_, returned := m.m.state.references.Get("return of " + w.Reference)
		return !returned
	})
}

func (m *bankModel) propose(v *modelInvoice) {
	if m.without != guardOfInvoices && m.hasPayment(v) {
		return
	}
	units := v.amount
	if v.reminded {
		units += 5 * m.Uint64N(2)
	}
	who := m.anyAdmin()
	if c := m.sign(who, &Propose{DisbursementBody: invoiceOf(v.payee, units)}); m.accepts(c) {
		m.proposals, m.invoiceOf[treasury.ID(c.id)] = append(m.proposals, treasury.ID(c.id)), v
		m.send(m.sign(who, &Open{Disbursement: c.id}))
	}
}

func (m *bankModel) vote() {
	for _, id := range m.proposals {
		if d, known := m.m.state.book.Get(id); known && d.Status == treasury.Voting {
			m.send(m.voteOf("alice", id), m.voteOf("carol", id))
		}
	}
}

func (m *bankModel) waitADay() {
	m.pass(3)
	m.bank.today = m.bank.today.AddDate(0, 0, 1)
}

// stopAPayment tries all three ways to stop a recent payment.
func (m *bankModel) stopAPayment() {
	if len(m.proposals) == 0 {
		return
	}
	id := oneOfTheLast(m.Rand, 4, m.proposals)
	m.send(
		m.sign(m.anyAdmin(), &Veto{Disbursement: id, Reason: "no"}),
		m.threshold(&Rollback{Disbursement: id, Reason: "no"}),
		m.threshold(&Recall{Withdrawals: [][32]byte{id}}),
	)
}

// payRun returns the command for all withdrawals that wait. The rules refuse it if there is none.
func (m *bankModel) payRun() *Command {
	b := new(Payout)
	for _, w := range m.withdrawals(treasury.Requested, treasury.Failed) {
		b.Payouts = append(b.Payouts, PayoutRow{Withdrawal: w.ID, Reference: m.newName("tv")})
	}
	return m.threshold(b)
}

func (m *bankModel) postPayout() { m.posted = append(m.posted, m.payRun()) }

func (m *bankModel) payOutAtOnce() { m.send(m.payRun()) }

// postStatement posts any part of the bank's entries, so statements overlap and come out of order.
func (m *bankModel) postStatement() {
	rest := m.bank.entries[m.IntN(len(m.bank.entries)+1):]
	m.posted = append(m.posted, m.statementOf(rest[:min(m.IntN(8), len(rest))]))
}

// approve sends one of the posted commands, however old it is.
func (m *bankModel) approve() {
	if c, found := takeAny(m.Rand, &m.posted); found {
		m.send(c)
	}
}

func (m *bankModel) newTake() Take { return Take{m.anyAdmin(), m.newName("file")} }

// write adds a file to a list, if the cluster accepts its take.
func (m *bankModel) write(f transferFile, replaces *Take, list *[]transferFile) {
	b := &TakeTransfers{Document: f.take.Document, Replaces: replaces}
	b.References = mapped(f.transfers, func(w treasury.Withdrawal) string { return w.Reference })
	if len(f.transfers) > 0 && (m.without == guardOfTakes || m.accepts(m.sign(f.take.By, b))) {
		*list = append(*list, f)
	}
}

// writeAFile takes some transfers of a list that may be old. Nobody looks who has them.
func (m *bankModel) writeAFile() {
	if m.IntN(3) > 0 {
		m.listed = m.withdrawals(treasury.Sent)
	}
	some := slices.DeleteFunc(slices.Clone(m.listed), func(treasury.Withdrawal) bool { return m.IntN(2) == 0 })
	list := &m.written
	if m.IntN(4) == 0 {
		list = &m.lost
	}
	m.write(transferFile{m.newTake(), some}, nil, list)
}

func (m *bankModel) upload() {
	f, _ := takeAny(m.Rand, &m.written)
	for _, w := range f.transfers {
		m.bank.book(&bankEntry{reference: w.Reference, amount: w.Amount.Lo, invoice: m.invoiceOf[w.ID]})
	}
}

func (m *bankModel) replaceALostFile() {
	f, _ := takeAny(m.Rand, &m.lost)
	switch m.IntN(4) {
	case 0: // she writes it again
		m.write(f, nil, &m.written)
	case 1: // she gives it a new ID
		m.write(transferFile{Take{f.take.By, m.newName("file")}, f.transfers}, &f.take, &m.written)
	case 2: // she is ill, and any admin writes it
		m.write(transferFile{Take{m.anyAdmin(), f.take.Document}, f.transfers}, &f.take, &m.written)
	default: // she is away, and the others give its transfers up
		for _, w := range f.transfers {
			m.recordResult(w, "failed")
		}
	}
}

func (m *bankModel) recordResult(w treasury.Withdrawal, result string) {
	m.send(m.threshold(&RecordPayout{Withdrawal: w.ID, Reference: w.Reference, Result: result}))
}

// payByHand has the one assumption of the model: nobody pays by hand what is paid or in a file, and the line is
// recorded before the next file is written.
func (m *bankModel) payByHand() {
	v := m.anyInvoice()
	hasInvoice := func(f transferFile) bool {
		return slices.ContainsFunc(f.transfers, func(w treasury.Withdrawal) bool { return m.invoiceOf[w.ID] == v })
	}
	if v.payments > 0 || slices.ContainsFunc(m.written, hasInvoice) {
		return
	}
	e := &bankEntry{amount: v.amount, invoice: v, nameless: !v.reminded && m.IntN(2) == 0}
	m.bank.book(e)
	m.send(m.statementOf([]*bankEntry{e}))
}

func (m *bankModel) returnATransfer() {
	if e := oneOfTheLast(m.Rand, 6, m.bank.entries); e.reference != "" && e.reversal == nil {
		e.reversal = &bankEntry{credit: true, amount: e.amount, reference: e.reference, invoice: e.invoice, reversal: e}
		m.bank.book(e.reversal)
	}
}

func (m *bankModel) bookAFeeOrGift() { m.bank.book(&bankEntry{amount: 7, credit: m.IntN(2) == 0}) }

// recordWithAnOldClient records paid transfers without their lines.
func (m *bankModel) recordWithAnOldClient() {
	for _, w := range m.withdrawals(treasury.Sent) {
		if slices.ContainsFunc(m.bank.entries, func(e *bankEntry) bool { return !e.credit && e.reference == w.Reference }) {
			m.recordResult(w, "paid")
		}
	}
}

func (m *bankModel) restart() {
	digest := m.m.View().Digest()
	if m.m = restore(m.t, m.rig, m.m.View()); m.m.View().Digest() != digest {
		m.t.Fatal("a snapshot has another state")
	}
}
