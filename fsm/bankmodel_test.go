package fsm

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/treasury"
)

// The model has a bank that pays whatever it gets, and three admins who share nothing but the cluster.

type bill struct {
	payee, number string
	amount        uint64
	reminded      bool // some proposals add a fee
	paid          int  // by the bank, less returns
}

type bankLine struct {
	id, day, reference string
	amount             uint64
	number             uint32
	credit, nameless   bool
	bill               *bill     // nil for fees and gifts
	returns            *bankLine // the debit that came back
	returned           bool
}

type document struct {
	id, by string
	rows   []treasury.Withdrawal
}

type bankModel struct {
	*rig
	*rand.Rand
	without string // the guard that clients leave out
	bills   []*bill
	billOf  map[treasury.ID]*bill
	ids     []treasury.ID
	bank    []*bankLine
	files   []document // written, and not uploaded yet
	lost    []document // taken, and then the computer crashed
	posted  []*Command // wait for a second signature
	seen    []treasury.Withdrawal
	day, n  int
	twice   bool
	counts  map[string]int
}

var modelAdmins = []string{"alice", "bob", "carol"}

func (m *bankModel) admin() string { return modelAdmins[m.IntN(3)] }

func (m *bankModel) name(kind string) string { m.n++; return fmt.Sprintf("%s-%d", kind, m.n) }

func (m *bankModel) run(c *Command) bool {
	o := m.send(c)[0]
	m.counts[c.Name()+" "+summary(o.Refusal)]++
	return o.Refusal == nil
}

func (m *bankModel) book(n *bankLine) {
	n.id, n.day = m.name("b"), time.UnixMilli(rigStart).UTC().AddDate(0, 0, m.day-400).Format(time.DateOnly)
	for _, other := range m.bank {
		if other.day == n.day && other.amount == n.amount && other.credit == n.credit {
			n.number++
		}
	}
	if m.bank = append(m.bank, n); n.bill != nil {
		n.bill.paid += map[bool]int{true: -1, false: 1}[n.credit]
		m.twice = m.twice || n.bill.paid > 1
	}
}

func (m *bankModel) withdrawals(states ...treasury.WithdrawalState) (list []treasury.Withdrawal) {
	m.m.state.book.Withdrawals(treasury.ID{}, func(w *treasury.Withdrawal) bool {
		if slices.Contains(states, w.State) {
			list = append(list, *w)
		}
		return true
	})
	return list
}

func (m *bankModel) propose(b *bill) {
	for _, id := range m.ids { // the clients' check of the invoice
		d, known := m.m.state.book.Get(id)
		if !known || m.billOf[id] != b || m.without == "invoice" {
			continue
		}
		if d.Status.Live() {
			return
		}
		if w, known := m.m.state.book.Withdrawal(id); known && w.State != treasury.Recalled {
			if _, back := m.m.state.references.Get("return of " + w.Reference); !back {
				return
			}
		}
	}
	units := b.amount
	if b.reminded {
		units += uint64(m.IntN(2)) * 5
	}
	body := DisbursementBody{Title: m.name("title"), Destination: "payee/" + b.payee, Payee: "account " + b.payee, Amount: amount(units)}
	who := m.admin()
	if c := m.sign(who, &Propose{DisbursementBody: body}); m.run(c) {
		m.billOf[treasury.ID(c.id)], m.ids = b, append(m.ids, treasury.ID(c.id))
		m.send(m.sign(who, &Open{Disbursement: c.id}))
	}
}

func (m *bankModel) vote() {
	for _, id := range m.ids {
		if d, known := m.m.state.book.Get(id); known && d.Status == treasury.Voting {
			m.send(m.voteOf("alice", id), m.voteOf("carol", id))
		}
	}
}

func (m *bankModel) payout() *Command {
	b := new(Payout)
	for _, w := range m.withdrawals(treasury.Requested, treasury.Failed) {
		b.Payouts = append(b.Payouts, PayoutRow{Withdrawal: w.ID, Reference: m.name("tv")})
	}
	if len(b.Payouts) == 0 {
		return m.threshold(&RecordStatement{BankAccount: giro})
	}
	return m.threshold(b)
}

// take writes a document if the cluster accepts that. The list may be old, and nobody looks who has its transfers.
func (m *bankModel) take(d document, replaces *Take, crashes bool) {
	references := mapped(d.rows, func(w treasury.Withdrawal) string { return w.Reference })
	if len(d.rows) == 0 || (m.without != "take" && !m.run(m.sign(d.by, &TakeTransfers{Document: d.id, Replaces: replaces, References: references}))) {
		return
	}
	if crashes {
		m.lost = append(m.lost, d)
	} else {
		m.files = append(m.files, d)
	}
}

func (m *bankModel) upload(d document) {
	for _, w := range d.rows {
		m.book(&bankLine{reference: w.Reference, amount: w.Amount.Lo, bill: m.billOf[w.ID]})
	}
}

// stored is a line of the book, with its first booking.
type stored struct {
	treasury.Line
	Booking, Reference string
}

func (m *bankModel) known(n *bankLine) (stored, bool) {
	l, known := m.line(StatementLine{Day: n.day, Credit: n.credit, Amount: amount(n.amount), Number: n.number})
	s := stored{Line: l}
	if l.State == treasury.LineDecided {
		if s.Booking = "noted"; l.Bookings[0].Reference != "" {
			s.Booking, s.Reference = string(l.Bookings[0].Kind), l.Bookings[0].Reference
		}
	}
	return s, known
}

func (m *bankModel) hasLine(w treasury.Withdrawal) bool {
	_, linked := m.m.state.book.LineOf(treasury.BookPaid, w.Reference)
	return linked
}

// match is the client: it decides a line from the state as it is when the command is posted.
func (m *bankModel) match(n *bankLine) StatementLine {
	old, _ := m.known(n)
	l := StatementLine{Day: n.day, Credit: n.credit, Amount: amount(n.amount), Number: n.number, Seen: old.Revision}
	with := func(kind, account, reference string) StatementLine {
		l.Bookings = []Booking{{Kind: kind, Amount: l.Amount, Account: account, Reference: reference}}
		return l
	}
	noted := map[bool]string{true: "noted_in", false: "noted_out"}[n.credit]
	if n.bill == nil {
		return with(map[bool]string{true: "deposit", false: "debit"}[n.credit], "treasury", n.id)
	}
	if !n.nameless {
		l.Account = "payee/" + n.bill.payee
	}
	as := func(kind string, w treasury.Withdrawal, reference string) StatementLine {
		l.Bookings = []Booking{{kind, w.Amount, reference, string(w.Account), w.ID}}
		if w.Amount.Lo > n.amount { // the fee of a reminder was voted on, and not paid
			l.Bookings = append(l.Bookings, Booking{Kind: "deposit", Amount: amount(w.Amount.Lo - n.amount), Account: "treasury", Reference: "rest of " + n.id})
		} else if w.Amount.Lo < n.amount {
			l.Bookings = append(l.Bookings, Booking{Kind: "debit", Amount: amount(n.amount - w.Amount.Lo), Account: "treasury", Reference: "rest of " + n.id})
		}
		return l
	}
	back := func(reference string) StatementLine { return with("deposit", "treasury", "return of "+reference) }
	if n.credit {
		if debit, _ := m.known(n.returns); debit.Booking == "paid" {
			return back(debit.Reference)
		}
	}
	for _, other := range m.bank { // a recovery makes a failed withdrawal unknown again, with its old reference
		if other.returns == n {
			if row, _ := m.known(other); row.Booking == "failed" {
				return with(noted, "", "")
			}
		}
	}
	for _, w := range m.withdrawals(treasury.Sent, treasury.Unknown, treasury.Paid) {
		switch {
		case n.reference == "" || w.Reference != n.reference || m.hasLine(w):
		case !n.credit:
			return as("paid", w, w.Reference)
		case w.State == treasury.Paid:
			return back(w.Reference)
		default:
			return as("failed", w, w.Reference)
		}
	}
	for _, other := range m.bank { // a debit and its return, of which the books have neither
		if other.returns == n || n.returns == other {
			if row, known := m.known(other); known && (row.Booking == "noted" || (!n.credit && row.Booking != "deposit")) {
				return with(noted, "", "")
			}
		}
	}
	for _, w := range m.withdrawals(treasury.Requested, treasury.Failed, treasury.Sent, treasury.Unknown) {
		if !n.credit && m.billOf[w.ID] == n.bill && m.IntN(3) > 0 { // a person has read the line, or has not yet
			if w.Reference == "" || w.State == treasury.Failed {
				return as("paid", w, "transfer "+n.id)
			}
			return as("paid", w, w.Reference)
		}
	}
	return l
}

// statement returns the command for some lines of the bank, and for all that are undecided.
func (m *bankModel) statement(from, to int) *Command {
	b := &RecordStatement{BankAccount: giro}
	for i, n := range m.bank {
		if row, known := m.known(n); row.Booking == "" && (known || (i >= from && i < to)) {
			if l := m.match(n); len(l.Bookings) > 0 || m.without != "undecided" {
				b.Lines = append(b.Lines, l)
			}
		}
	}
	return m.threshold(b)
}

func (m *bankModel) fail(w treasury.Withdrawal) {
	m.run(m.threshold(&RecordPayout{Withdrawal: w.ID, Reference: w.Reference, Result: "failed"}))
}

func pop[T any](r *rand.Rand, list *[]T) T {
	i := r.IntN(len(*list))
	element := (*list)[i]
	*list = slices.Delete(*list, i, i+1)
	return element
}

func (m *bankModel) step() {
	b := m.bills[m.IntN(len(m.bills))]
	switch n := m.IntN(100); {
	case n < 14:
		m.propose(b)
	case n < 24:
		m.vote()
	case n < 34:
		m.pass(3)
		m.day++
	case n < 37 && len(m.ids) > 0:
		id := m.ids[len(m.ids)-1-m.IntN(min(4, len(m.ids)))]
		m.send(m.sign(m.admin(), &Veto{Disbursement: id, Reason: "no"}), m.threshold(&Rollback{Disbursement: id, Reason: "no"}), m.threshold(&Recall{Withdrawals: [][32]byte{id}}))
	case n < 45:
		m.posted = append(m.posted, m.payout())
	case n < 53:
		from := m.IntN(len(m.bank) + 1)
		m.posted = append(m.posted, m.statement(from, from+m.IntN(8)))
	case n < 70 && len(m.posted) > 0:
		m.run(pop(m.Rand, &m.posted))
	case n < 80:
		if m.IntN(3) > 0 {
			m.seen = m.withdrawals(treasury.Sent)
		}
		rows := slices.DeleteFunc(slices.Clone(m.seen), func(treasury.Withdrawal) bool { return m.IntN(2) == 0 })
		m.take(document{m.name("file"), m.admin(), rows}, nil, m.IntN(4) == 0)
	case n < 86 && len(m.files) > 0:
		m.upload(pop(m.Rand, &m.files))
	case n < 89 && len(m.lost) > 0:
		switch d := pop(m.Rand, &m.lost); m.IntN(4) {
		case 2: // she is ill, and somebody else writes the same document
			m.take(document{d.id, m.admin(), d.rows}, &Take{d.by, d.id}, false)
		case 0:
			m.take(d, nil, false)
		case 1:
			m.take(document{m.name("file"), d.by, d.rows}, &Take{d.by, d.id}, false)
		default: // she is away, and the others void it
			for _, w := range d.rows {
				m.fail(w)
			}
		}
	case n < 91: // nothing was waiting
		m.run(m.payout())
	case n < 92:
		// The one assumption: nobody pays by hand what is paid or in a file, and that line is recorded before the next file.
		inFile := func(d document) bool {
			return slices.ContainsFunc(d.rows, func(w treasury.Withdrawal) bool { return m.billOf[w.ID] == b })
		}
		if b.paid == 0 && !slices.ContainsFunc(m.files, inFile) {
			m.book(&bankLine{amount: b.amount, bill: b, nameless: !b.reminded && m.IntN(2) == 0})
			m.run(m.statement(len(m.bank)-1, len(m.bank)))
			m.counts["bank: paid by hand"]++
		}
	case n < 97 && len(m.bank) > 0:
		if n := m.bank[len(m.bank)-1-m.IntN(min(6, len(m.bank)))]; !n.credit && n.reference != "" && !n.returned {
			n.returned = true
			m.book(&bankLine{reference: n.reference, amount: n.amount, credit: true, bill: n.bill, returns: n})
			m.counts["bank: returned"]++
		}
	case n < 98:
		m.book(&bankLine{amount: 7, credit: m.IntN(2) == 0})
	case n < 99: // an older client records results by the old command
		for _, n := range m.bank {
			for _, w := range m.withdrawals(treasury.Sent) {
				if w.Reference == n.reference && !n.credit {
					m.run(m.threshold(&RecordPayout{Withdrawal: w.ID, Reference: w.Reference, Result: "paid"}))
				}
			}
		}
	default: // a node restarts from a snapshot
		if again := restore(m.t, m.rig, m.m.View()); again.View().Digest() != m.m.View().Digest() {
			m.t.Fatal("a snapshot has another state")
		} else {
			m.m = again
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
	m.m, m.log, m.files, m.lost = backup, m.log[:logged], nil, nil
	m.begin(m.nextEra())
	m.must(m.statement(0, len(m.bank)))
	for _, w := range m.withdrawals(treasury.Unknown) {
		m.fail(w)
	}
	m.must(m.threshold(&Unpause{Scope: "all"}))
}

// finish pays all bills, and compares the books with the bank.
func (m *bankModel) finish() {
	for round := 0; ; round++ {
		for len(m.files) > 0 {
			m.upload(pop(m.Rand, &m.files))
		}
		m.run(m.statement(0, len(m.bank)))
		open := slices.ContainsFunc(m.bank, func(n *bankLine) bool { row, _ := m.known(n); return row.Booking == "" })
		if m.twice || (!open && !slices.ContainsFunc(m.bills, func(b *bill) bool { return b.paid != 1 })) {
			break
		} else if round == 40 {
			for _, n := range m.bank {
				if row, _ := m.known(n); n.bill != nil && (n.bill.paid != 1 || row.Booking == "") {
					m.t.Log(*n.bill, n.id, n.reference, n.credit, row.Booking, row.Reference)
				}
			}
			m.t.Fatalf("a bill stays unpaid, or a line undecided (%v)", open)
		}
		for _, b := range m.bills {
			m.propose(b)
		}
		m.vote()
		m.pass(12)
		m.run(m.payout())
		for _, w := range m.withdrawals(treasury.Sent) {
			if w.Taken.By != "" { // every file is uploaded, and every statement recorded: the bank never got it
				m.fail(w)
				continue
			}
			m.take(document{m.name("file"), m.admin(), []treasury.Withdrawal{w}}, nil, false)
		}
	}
	if m.twice {
		return
	}
	bank, books, total := map[string]int{}, map[string]int{}, 0
	signed := func(credit bool, units uint64) int { return map[bool]int{true: 1, false: -1}[credit] * int(units) }
	for _, n := range m.bank {
		bank[n.day[:7]] += signed(n.credit, n.amount)
		total += signed(n.credit, n.amount)
	}
	replica := m.fresh()
	for _, logged := range m.log {
		for _, receipt := range m.repeat(replica, logged).Receipts {
			if n, is := receipt.Body.(*NoticeReceipt); is && n.Event == NoticeLine && n.Fact("revision") == "1" {
				units, _ := strconv.ParseUint(n.Fact("amount"), 10, 64)
				books[n.Fact("day")[:7]] += signed(n.Fact("credit") == "true", units)
			}
		}
	}
	if got := m.balance("external/BLOCK"); !maps.Equal(bank, books) || int(got) != total {
		m.t.Errorf("the bank has %d and by month %v, the books %d and %v", total, bank, got, books)
	}
	if replica.View().Digest() != m.m.View().Digest() || m.m.state.consistent() != nil || len(m.m.View().Alarms()) > 0 {
		m.t.Error("a replay has another state, or the state is not consistent")
	}
}

// bankWorld returns a rig under rules 4 with three payees and short windows.
func bankWorld(t testing.TB) *rig {
	r := newRig(t, func(g *genesis.Genesis) { g.EpochBlocks = 2 })
	r.tick()
	r.activate(rules4)
	r.must(r.threshold(&SetTreasury{Treasury: genesis.Treasury{GraceEpochs: 20, Brackets: []genesis.Bracket{{
		Quorum: []genesis.Quorum{{House: "operators", Ppm: 600_000}}, VoteWindowEpochs: 4, TimelockEpochs: 2, RollbackWindowEpochs: 1,
	}}}}))
	for _, payee := range []string{"acme", "roofer", "grid"} {
		r.must(r.threshold(&SetPayee{Payee: payee, Address: "account " + payee}))
	}
	return r
}

func runBankModel(t *testing.T, seed uint64, without string, counts map[string]int) (twice bool) {
	m := &bankModel{rig: bankWorld(t), Rand: rand.New(rand.NewPCG(seed, 4)), without: without, billOf: map[treasury.ID]*bill{}, counts: counts}
	m.book(&bankLine{amount: 1_000_000, credit: true})
	m.must(m.statement(0, 1))
	for i := range 30 { // payees share numbers and amounts
		m.bills = append(m.bills, &bill{payee: []string{"acme", "roofer", "grid"}[i%3], number: fmt.Sprint("RE-", i/3), amount: uint64(100 * (1 + m.IntN(4))), reminded: m.IntN(2) == 0})
	}
	for i, at := 0, m.IntN(600); i < 600 && !m.twice; i++ {
		if m.step(); i == at {
			m.recoverAfter(m.IntN(120))
		}
	}
	if without == "" {
		m.finish()
	}
	counts["bank: lines"] += len(m.bank)
	return m.twice
}

func TestNoInvoiceIsPaidTwice(t *testing.T) {
	counts := map[string]int{}
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if runBankModel(t, seed, "", counts) {
				t.Error("an invoice is paid twice")
			}
		})
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		t.Log(counts[name], name)
	}
}

// The model notices the absence of each guard.
func TestEachBankGuardIsNeeded(t *testing.T) {
	for _, without := range []string{"invoice", "take", "undecided"} {
		twice := 0
		for seed := range uint64(20) {
			if runBankModel(t, seed, without, map[string]int{}) {
				twice++
			}
		}
		if t.Logf("without %s, %d of 20 histories pay twice", without, twice); twice == 0 {
			t.Fail()
		}
	}
}
