package fsm

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/treasury"
)

// Three admins on separate computers pay 30 invoices through a bank that does not check for duplicates. Each history
// has late approvals, lost files, hand payments, returns and a recovery. In the end each invoice is paid once, and the
// books have the bank's balance.
func TestNoInvoiceIsPaidTwice(t *testing.T) {
	for _, seed := range testrun.Histories(t, testrun.Size(4, 40)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			m := newBankModel(t, seed, "")
			m.play()
			m.payTheRest()
			if m.bank.paidTwice {
				t.Fatal("an invoice is paid twice")
			}
			m.compareWithTheBank()
			m.checkReplicas()
		})
	}
}

// The model notices the absence of each guard.
func TestEachBankGuardIsNeeded(t *testing.T) {
	for _, without := range []bankGuard{guardOfInvoices, guardOfTakes, guardOfUndecidedLines} {
		paysTwice := func(seed uint64) bool {
			m := newBankModel(t, seed, without)
			m.play()
			return m.bank.paidTwice
		}
		if !slices.ContainsFunc(testrun.Histories(t, 20), paysTwice) {
			t.Errorf("no history pays twice if clients do not %s", without)
		}
	}
}

// A bankGuard is a duty of the clients.
type bankGuard string

const (
	guardOfInvoices       bankGuard = "compare invoice numbers"
	guardOfTakes          bankGuard = "take transfers"
	guardOfUndecidedLines bankGuard = "record undecided lines"
)

type modelInvoice struct {
	payee    string
	amount   uint64
	reminded bool // some of its proposals add a fee
	payments int  // by the bank, less returns
}

// A bankEntry is a line as the bank has it, with the truth about it.
type bankEntry struct {
	id, day   string
	credit    bool
	amount    uint64
	number    uint32
	reference string // of a transfer from a file
	nameless  bool   // it does not show the payee

	invoice  *modelInvoice // nil for fees and gifts
	reversal *bankEntry    // the return of a debit, and the debit of a return
}

// line returns the entry as a line without bookings.
func (e *bankEntry) line() StatementLine {
	return StatementLine{Day: e.day, Credit: e.credit, Amount: amount(e.amount), Number: e.number}
}

// modelBank executes every transfer that it receives, and records whether an invoice was paid twice.
type modelBank struct {
	today     time.Time
	entries   []*bankEntry
	paidTwice bool
}

func (b *modelBank) book(e *bankEntry) {
	e.id, e.day = fmt.Sprint("b-", len(b.entries)), b.today.Format(time.DateOnly)
	for _, other := range b.entries {
		if other.day == e.day && other.amount == e.amount && other.credit == e.credit {
			e.number++
		}
	}
	b.entries = append(b.entries, e)
	if e.invoice != nil {
		e.invoice.payments -= signedUnits(e.credit, 1)
		b.paidTwice = b.paidTwice || e.invoice.payments > 1
	}
}

// A transferFile has the withdrawals as its author saw them.
type transferFile struct {
	take      Take
	transfers []treasury.Withdrawal
}

// bankModel draws the steps of the admins and of the bank.
type bankModel struct {
	*rig
	*rand.Rand
	without bankGuard // the clients leave it out
	bank    modelBank

	invoices  []*modelInvoice
	proposals []treasury.ID
	invoiceOf map[treasury.ID]*modelInvoice

	posted  []*Command            // wait for a second signature
	listed  []treasury.Withdrawal // were sent when an admin last looked
	written []transferFile        // and not uploaded yet
	lost    []transferFile        // were taken, and then the computer crashed
	named   int
}

func newBankModel(t *testing.T, seed uint64, without bankGuard) *bankModel {
	m := &bankModel{rig: bankWorld(t), Rand: rand.New(rand.NewPCG(seed, 4)), without: without, invoiceOf: map[treasury.ID]*modelInvoice{}}
	m.bank.today = time.UnixMilli(rigStart).UTC().AddDate(0, 0, -400) // its days pass faster than the cluster's
	m.bank.book(&bankEntry{amount: 1_000_000, credit: true})
	m.must(m.statementOf(m.bank.entries))
	for i := range 30 { // many have equal amounts
		m.invoices = append(m.invoices, &modelInvoice{payee: bankPayees[i%3], amount: 100 * (1 + m.Uint64N(4)), reminded: m.IntN(2) == 0})
	}
	return m
}

func (m *bankModel) anyAdmin() string { return twinAdmins[m.IntN(len(twinAdmins))] }

func (m *bankModel) newName(kind string) string {
	m.named++
	return fmt.Sprint(kind, "-", m.named)
}

func (m *bankModel) accepts(c *Command) bool { return m.send(c)[0].Refusal == nil }

func (m *bankModel) withdrawals(states ...treasury.WithdrawalState) (list []treasury.Withdrawal) {
	m.m.state.book.Withdrawals(treasury.ID{}, func(w *treasury.Withdrawal) bool {
		if slices.Contains(states, w.State) {
			list = append(list, *w)
		}
		return true
	})
	return list
}

// play takes 600 steps with one recovery, or stops at a second payment.
func (m *bankModel) play() {
	const steps = 600
	recovery := m.IntN(steps)
	for i := 0; i < steps && !m.bank.paidTwice; i++ {
		if m.step(); i == recovery {
			m.recoverAfter(m.IntN(120))
		}
	}
}

// recoverAfter loses some steps. The admins destroy their files, record the bank's statement, and end the pause.
func (m *bankModel) recoverAfter(steps int) {
	m.pass(1)
	backup, logged := m.twin(), len(m.log)
	for range steps {
		m.step()
	}
	m.m, m.log, m.written, m.lost = backup, m.log[:logged], nil, nil
	m.begin(m.nextEra())
	m.must(m.statementOf(m.bank.entries))
	for _, w := range m.withdrawals(treasury.Unknown) {
		m.recordResult(w, "failed")
	}
	m.must(m.threshold(&Unpause{Scope: "all"}))
}

// payTheRest follows the routine until all invoices are paid and all lines decided. No history may lead to a dead end.
func (m *bankModel) payTheRest() {
	for range 40 {
		for len(m.written) > 0 {
			m.upload()
		}
		m.send(m.statementOf(m.bank.entries))
		unpaid := slices.ContainsFunc(m.invoices, func(v *modelInvoice) bool { return v.payments != 1 })
		undecided := slices.ContainsFunc(m.bank.entries, func(e *bankEntry) bool { return m.decisionOf(e).Kind == "" })
		if m.bank.paidTwice || (!unpaid && !undecided) {
			return
		}
		for _, v := range m.invoices {
			m.propose(v)
		}
		m.vote()
		m.pass(12)
		m.payOutAtOnce()
		for _, w := range m.withdrawals(treasury.Sent) {
			if w.Taken.By == "" {
				m.write(transferFile{m.newTake(), []treasury.Withdrawal{w}}, nil, &m.written)
			} else { // all files are uploaded and all statements recorded, so the bank never got it
				m.recordResult(w, "failed")
			}
		}
	}
	for _, e := range m.bank.entries {
		m.t.Logf("%+v of %+v: %+v", *e, e.invoice, m.decisionOf(e))
	}
	m.t.Fatal("an invoice stays unpaid, or a line undecided")
}

// compareWithTheBank compares the balance of the ledger, and each month's sum of the lines in the journal.
func (m *bankModel) compareWithTheBank() {
	const month = len("2025-11")
	atBank, inJournal, balance := map[string]int{}, map[string]int{}, 0
	for _, e := range m.bank.entries {
		atBank[e.day[:month]] += signedUnits(e.credit, e.amount)
		balance += signedUnits(e.credit, e.amount)
	}
	replica := m.fresh()
	for _, logged := range m.log {
		for _, receipt := range m.repeat(replica, logged).Receipts {
			if n, is := receipt.Body.(*NoticeReceipt); is && n.Event == NoticeLine && n.Fact("revision") == "1" {
				units, _ := strconv.ParseUint(n.Fact("amount"), 10, 64)
				inJournal[n.Fact("day")[:month]] += signedUnits(n.Fact("credit") == "true", units)
			}
		}
	}
	if int(m.bankBalance()) != balance || !maps.Equal(atBank, inJournal) {
		m.t.Errorf("the bank has %d and by month %v, the books %d and %v", balance, atBank, m.bankBalance(), inJournal)
	}
}
