//go:build system

package payments

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/internal/testrun"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
	"github.com/tallyvault/tallyvault/treasury"
)

func TestMain(m *testing.M) {
	if err := os.Setenv("GOGC", "400"); err != nil { // the collector takes a third of the time of a short command
		panic(err)
	}
	rig.Main(m)
}

// The admins follow runbooks/pay.md and the program's advice, and know the truth when it asks. They do not tell each
// other what they have done. No invoice may be paid twice, and each month's books must close with the bank.
//
// The design assumes that the line of a hand payment is recorded before a document with that invoice is written, that
// the line has the invoice's amount or names its payee, and that nobody gives one document to the bank twice. So the
// admins keep to that. Nor is a file without references cut between two rows that are identical even in their
// balances, if it has any. Its second part could be the same file as its first.
func TestHistoriesOfThreeAdmins(t *testing.T) {
	for _, seed := range testrun.Histories(t, testrun.Size(1, 16)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			h := newHistory(t, seed)
			h.live()
			h.catchUp()
			h.checkInvoices()
			h.checkLedger()
			h.checkBooks()
			h.checkEvents()
		})
	}
}

// An event must occur in each history. So must the name of each layout.
type event string

const (
	refusedRival         event = "a second admin is refused a taken document"
	takeWithoutFile      event = "a run ends between its take and its document"
	lostFile             event = "a file is lost"
	takeOver             event = "an admin takes transfers over"
	typedList            event = "a list is typed into online banking"
	batchBooking         event = "a file is booked as one sum"
	handPayment          event = "an invoice is paid by hand before it is final"
	heldReference        event = "an undecided debit holds back a reference"
	heldDocument         event = "an undecided debit holds back a document"
	returnWithCharge     event = "a transfer comes back less a charge"
	repeatOnOneDay       event = "a transfer is repeated on the day of its return"
	repeatedDisbursement event = "a paid transfer that came back is proposed again"
	equalEntries         event = "a day has equal fees and equal deposits"
	equalLinesAsked      event = "the program asks about equal lines"
	cutInADay            event = "a statement begins in the middle of a day"
	lateStatement        event = "an entry is recorded in a later month"
	repeatedStatement    event = "a statement has nothing new"
	overlappingStatement event = "a statement overlaps another"
	statementOutOfOrder  event = "a statement comes after a later one"
	otherFormat          event = "an entry comes again in another format"
	partlyApproved       event = "only a part of a statement is approved"
	approvalOutOfOrder   event = "a command is approved before an older one"
	reopenedLine         event = "a wrong decision is reopened"
	voidLine             event = "a wrong line is made void"
)

var events = []event{
	refusedRival, takeWithoutFile, lostFile, takeOver, typedList, batchBooking, handPayment, heldReference, heldDocument,
	returnWithCharge, repeatOnOneDay, repeatedDisbursement, equalEntries, equalLinesAsked, cutInADay, lateStatement,
	repeatedStatement, overlappingStatement, statementOutOfOrder, otherFormat, partlyApproved, approvalOutOfOrder, reopenedLine, voidLine,
}

// A history is what the bank and the admins know.
type history struct {
	*office
	random *rand.Rand
	bank   *bank
	months []time.Time // their first days

	invoices  []*invoice
	runs      []*payRun
	recorded  map[*entry]string // the layout of the first statement that had it
	putOff    map[*entry]bool   // nobody decides its line yet
	decidedAs map[*entry]string // the number of the line that an admin has taken it for
	layouts   []layout          // of the next statements
	seen      map[event]bool
}

func newHistory(t *testing.T, seed uint64) *history {
	h := &history{
		random: rand.New(rand.NewPCG(seed, 0)), bank: &bank{iban: ibanOf(999)},
		recorded: map[*entry]string{}, decidedAs: map[*entry]string{}, putOff: map[*entry]bool{}, seen: map[event]bool{},
	}
	h.office = newOffice(t, h.bank.iban)
	// The program compares the bank's days with those of its records. The months of the default run are so long ago that
	// today's date changes nothing.
	now, end := time.Now().UTC(), testrun.Size(2, int(seed%3))
	for ago := end + 3; ago > end; ago-- {
		h.months = append(h.months, time.Date(now.Year(), now.Month()-time.Month(ago), 1, 0, 0, 0, 0, time.UTC))
	}
	return h
}

func (h *history) saw(e event) { h.seen[e] = true }

func (h *history) oneIn(n int) bool { return h.random.IntN(n) == 0 }

func pick[T any](h *history, list []T) T { return list[h.random.IntN(len(list))] }

func shuffled[T any](h *history, list []T) []T {
	list = slices.Clone(list)
	h.random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

func (h *history) anybody() *admin { return pick(h, h.admins) }

func (h *history) another(than *admin) *admin {
	return pick(h, slices.DeleteFunc(slices.Clone(h.admins), func(a *admin) bool { return a == than }))
}

// nextDay lets up to three days pass, within the days that each month has.
func (h *history) nextDay() {
	h.bank.today = h.bank.today.AddDate(0, 0, min(1+h.random.IntN(3), 28-h.bank.today.Day()))
}

// live plays the months. Each ends with a fee that only a later statement has.
func (h *history) live() {
	h.bank.today = h.months[0]
	first := h.bank.book(gift(5000000))
	h.putOff[first] = true
	h.recordLatest()
	h.correct("--decide %s=treasury", first.name())
	all := shuffled(h, episodes)
	for i, month := range h.months {
		h.bank.today = month
		for _, episode := range all[i*len(all)/len(h.months) : (i+1)*len(all)/len(h.months)] {
			episode(h)
			for range testrun.Size(2, 4) {
				if pick(h, interludes)(h); h.oneIn(3) {
					h.nextDay()
				}
			}
		}
		if i == len(h.months)-1 {
			h.longStatement()
		}
		h.bank.book(fee())
	}
}

// catchUp records the statement of each month, decides all lines, and pays what is open.
func (h *history) catchUp() {
	for _, month := range shuffled(h, h.months) {
		h.record(h.bank.downloadMonth(pick(h, []layout{camt, mt940}), month))
	}
	h.finalize(h.invoices...)
	for range 5 {
		clear(h.putOff)
		h.approveAll(isStatement)
		if slices.ContainsFunc(h.lines(), isUndecided) {
			h.decide()
			continue
		}
		n := len(h.bank.entries)
		if h.payAll(false); len(h.bank.entries) == n {
			break
		}
		h.record(h.bank.downloadMonth(camt, h.months[len(h.months)-1]))
	}
	h.approveAll(isStatement)
}

func isUndecided(n treasury.Line) bool { return n.State == treasury.LineUndecided }

func mayHoldBack(n treasury.Line) bool { return isUndecided(n) && !n.Credit }

func (h *history) checkInvoices() {
	for _, v := range h.invoices {
		if paid := h.bank.paidFor(v.number); len(paid) != 1 || paid[0].iban != v.to.iban || -paid[0].amount < v.amount {
			h.Errorf("the bank has paid %s %d times, or with too little or to another account", v.number, len(paid))
		}
		if w := h.withdrawalOf(v); w.State != "paid" || w.Returned != nil {
			h.Errorf("the ledger does not have %s as paid: %+v", v.number, w)
		}
	}
}

// checkLedger compares the lines and the payers' money with the bank's entries.
func (h *history) checkLedger() {
	if h.checkLines(); len(h.recorded) != len(h.bank.entries) || len(h.posted) > 0 {
		h.Errorf("%d of %d entries are recorded, and %d commands wait", len(h.recorded), len(h.bank.entries), len(h.posted))
	}
	for _, n := range h.lines() {
		if isUndecided(n) {
			h.Errorf("the line %s stays undecided", n.Key())
		}
	}
	want := map[string]cents{}
	for _, e := range h.bank.entries {
		want[accountOf(e.payments[0])] += e.amount()
	}
	accounts, err := client.ReadAll(h.Context(), h.node, api.GetAccounts, nil)
	h.must(err)
	for account, amount := range want {
		if !slices.ContainsFunc(accounts, func(a api.Account) bool { return a.Account == account && centsIn(a.Balance) == amount }) {
			h.Errorf("%s does not have %s: %+v", account, amount, accounts)
		}
	}
}

func (h *history) checkBooks() {
	for _, month := range h.months {
		a, name := h.anybody(), h.newName()
		h.run(a, fmt.Sprintf("treasury export --month %s --bank-days --format csv --balances --out %s", month.Format("2006-01"), name))
		file, err := os.ReadFile(a.path(name))
		h.must(err)
		rows, err := readTable(file)
		h.must(err)
		closing := map[string]cents{}
		for _, row := range rows {
			closing[row["Account"]] = centsIn(row["Closing debit"]) - centsIn(row["Closing credit"])
		}
		end := h.bank.before(month.AddDate(0, 1, 0))
		if got, want := closing["assets:bank:"+strings.ToLower(h.bank.iban)], h.bank.balanceAfter(end); got != want {
			h.Errorf("the books end with %s, and the bank with %s:\n%s", got, want, file)
		}
		if closing["assets:suspense"] != 0 && !h.isInTransit(end) {
			h.Errorf("the suspense is not zero:\n%s", file)
		}
	}
}

// isInTransit reports whether a transfer among the first n entries comes back after them. The ledger may have it as failed.
func (h *history) isInTransit(n int) bool {
	return slices.ContainsFunc(h.bank.entries[n:], func(later *entry) bool {
		return slices.ContainsFunc(h.bank.entries[:n], func(e *entry) bool { return slices.Contains(e.payments, later.payments[0].returns) })
	})
}

func (h *history) checkEvents() {
	all := slices.Clone(events)
	for _, l := range layouts {
		all = append(all, event(l.name))
	}
	if missing := slices.DeleteFunc(all, func(e event) bool { return h.seen[e] }); len(missing) > 0 {
		h.Errorf("the history lacks these events: %q", missing)
	}
}
