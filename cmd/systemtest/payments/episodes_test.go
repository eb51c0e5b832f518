//go:build system

package payments

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// episodes occur once in each history, in any order. Each brings its own events about, so that no seed lacks one.
var episodes = []func(*history){
	(*history).twoAdminsWantOneFile, (*history).runEndsAfterItsTake, (*history).fileIsLost,
	(*history).paidBeforeItIsFinal, (*history).paidAfterItsReference,
	(*history).repeatedOnTheDayOfItsReturn, (*history).sumWithALateReturn,
	(*history).dayInPieces, (*history).depositForTheWrongPayer, (*history).wrongInvoice, (*history).lineThatTheBankLacks,
}

// interludes happen at random between the episodes, and mix them with what earlier ones have left open.
var interludes = []func(*history){
	(*history).smallEntry, (*history).smallEntry, (*history).someReturn, (*history).someStatement, (*history).someStatement,
	(*history).someApproval, (*history).someRival, (*history).someHandPayment, (*history).decide,
	func(h *history) { h.payAll(h.oneIn(2)) },
}

// newInvoice draws from few amounts, so that a debit's amount does not tell its invoice.
func (h *history) newInvoice() *invoice {
	return h.propose(pick(h, suppliers), pick(h, []cents{12000, 24000, 70000}))
}

// newRun returns an approved run with a new invoice. No line holds it back.
func (h *history) newRun(isList bool, list ...*invoice) *payRun {
	h.finalize(list...)
	h.decideDebits()
	r := h.startRun(isList)
	if r == nil {
		h.Fatal("a new invoice is not offered, although no debit is undecided")
	}
	h.approveAll(isPayout)
	return r
}

// decideDebits decides all lines, if a debit holds back transfers.
func (h *history) decideDebits() {
	for range 4 {
		if h.approveAll(isStatement); !slices.ContainsFunc(h.lines(), mayHoldBack) {
			return
		}
		h.finalize(h.invoices...)
		clear(h.putOff)
		h.decide()
	}
	h.Fatal("a debit stays undecided")
}

func (h *history) twoAdminsWantOneFile() {
	r, first := h.newRun(false, h.newInvoice()), h.anybody()
	h.write(first, r)
	if h.oneIn(2) {
		h.send(r, false)
	}
	h.write(h.another(first), r)
	h.send(r, false)
}

// runEndsAfterItsTake ends a run with a directory that does not exist. The program notices that only when it writes.
func (h *history) runEndsAfterItsTake() {
	v := h.newInvoice()
	r, first := h.newRun(true, v), h.anybody()
	h.run(first, r.command()+" --out gone/list.csv", "no such file or directory")
	if h.withdrawalOf(v).TakenBy == first.name {
		h.saw(takeWithoutFile)
	}
	h.finishRun(r, false)
}

func (h *history) fileIsLost() {
	r, first := h.newRun(false, h.newInvoice()), h.anybody()
	h.write(first, r)
	h.note("%s loses the file, and the program's memory of it", first.name)
	h.must(os.RemoveAll(first.path("settings/transfers")))
	r.documents = nil
	h.saw(lostFile)
	h.write(h.another(first), r)
	h.write(first, r) // she does not know that
	if h.oneIn(2) {
		h.send(r, false)
	}
}

func (h *history) paidBeforeItIsFinal() {
	v, named := h.newInvoice(), h.oneIn(2)
	var surcharge cents
	if named && h.oneIn(2) {
		surcharge = 500
	}
	h.payByHand(v, surcharge, named)
	h.saw(handPayment)
	h.finalize(v)
	h.payAll(false)
}

func (h *history) paidAfterItsReference() {
	v := h.newInvoice()
	r := h.newRun(h.oneIn(3), v, h.newInvoice())
	h.payByHand(v, 0, h.oneIn(2))
	h.finishRun(r, false)
	h.decideDebits()
	h.finishRun(r, false)
}

// someHandPayment pays an invoice that is in no written document, and whose returns are all in the books.
func (h *history) someHandPayment() {
	if slices.ContainsFunc(h.runs, func(r *payRun) bool { return r.documents != nil }) {
		return
	}
	for _, v := range h.invoices {
		if len(h.bank.paidFor(v.number)) == 0 && slices.Contains([]string{"", "requested", "failed"}, h.withdrawalOf(v).State) {
			h.payByHand(v, 0, h.oneIn(2))
			return
		}
	}
}

func (h *history) repeatedOnTheDayOfItsReturn() {
	v := h.newInvoice()
	h.finishRun(h.newRun(false, v), false)
	h.bank.giveBack(h.bank.paidFor(v.number)[0], 0)
	h.recordLatest()
	h.approveAll(isStatement)
	h.decide()
	h.decideDebits()
	h.payAll(false)
	if len(h.bank.paidFor(v.number)) == 1 {
		h.saw(repeatOnOneDay)
	}
	h.recordLatest()
}

func (h *history) sumWithALateReturn() {
	v := h.newInvoice()
	h.finishRun(h.newRun(false, v, h.newInvoice()), true)
	h.recordLatest()
	h.decideDebits()
	h.nextDay()
	h.bank.giveBack(h.bank.paidFor(v.number)[0], 750)
	h.saw(returnWithCharge)
}

// someReturn brings back a transfer of a file or a list, whether its debit is recorded or not.
func (h *history) someReturn() {
	for _, v := range shuffled(h, h.invoices) {
		if paid := h.bank.paidFor(v.number); len(paid) == 1 && referenceOf(paid[0]) != "" {
			h.bank.giveBack(paid[0], pick(h, []cents{0, 0, 750}))
			return
		}
	}
}

func fee() *payment { return &payment{amount: -490, text: "Account fee"} }

func deposit(payer string, amount cents) *payment {
	return &payment{amount: amount, name: strings.ToUpper(payer), iban: ibanOf(100 + len(payer)), text: "Advance payer/" + payer}
}

func gift(amount cents) *payment {
	return &payment{amount: amount, name: "Dora Weiss", iban: ibanOf(200), text: "Gift"}
}

func (h *history) smallEntry() {
	h.bank.book(pick(h, []*payment{fee(), gift(5000), deposit(pick(h, payers), 5000)}))
}

// dayInPieces has equal fees and equal deposits, and records them in parts: the end first, and the middle last.
func (h *history) dayInPieces() {
	first := len(h.bank.entries)
	for _, p := range shuffled(h, []*payment{fee(), fee(), fee(), deposit("city", 5000), deposit("city", 5000), deposit("school", 5000), gift(5000)}) {
		h.bank.book(p)
	}
	h.saw(equalEntries)
	end := h.bank.book(gift(1100))
	n := slices.Index(h.bank.entries, end) + 1
	h.recordPart(camt, n-1-h.random.IntN(3), n)
	h.recordPart(mt940, first, first+1+h.random.IntN(3))
	h.recordPart(h.nextLayout(), first+h.random.IntN(3), n-h.random.IntN(4))
	h.recordPart(bareTable, n-1, n)
	h.recordPart(h.nextLayout(), first+h.random.IntN(4), n)
}

// someStatement has any entries, more often recent ones.
func (h *history) someStatement() {
	n := len(h.bank.entries)
	to := n - h.random.IntN(min(n, pick(h, []int{1, 8, n})))
	h.recordPart(h.nextLayout(), max(0, to-1-h.random.IntN(8)), to)
}

func (h *history) someApproval() {
	if len(h.posted) > 0 {
		h.approve(pick(h, h.posted))
	}
}

// someRival has an admin write the document of a run that she has not sent herself.
func (h *history) someRival() {
	h.approveAll(isPayout)
	if len(h.runs) == 0 {
		return
	}
	r := h.runs[len(h.runs)-1]
	owner := r.sender
	if r.documents != nil {
		owner = r.documents[0].owner
	}
	h.write(h.another(owner), r)
}

func (h *history) depositForTheWrongPayer() {
	p := deposit("city", 7700)
	p.text = "Advance" // only the name says whose it is
	e := h.bank.book(p)
	h.putOff[e] = true
	h.recordLatest()
	h.correct("--decide %s=payer/school", e.name())
	h.someStatement()
	h.correct("--reopen %s --decide %[1]s=payer/city", e.name())
	h.saw(reopenedLine)
}

// wrongInvoice books a hand payment as that of another invoice, or as a fee.
func (h *history) wrongInvoice() {
	to := pick(h, suppliers)
	paid, other := h.propose(to, 33000), h.propose(to, 33000)
	h.finalize(paid, other)
	e := h.payByHand(paid, 0, true)
	h.correct("--decide %s=%s", e.name(), pick(h, []string{other.id, "treasury"}))
	if h.oneIn(2) {
		h.correct("--reopen %s --decide %[1]s=%s", e.name(), paid.id)
	} else {
		h.correct("--reopen %s", e.name())
	}
}

// lineThatTheBankLacks records a typed table with a deposit that never came.
func (h *history) lineThatTheBankLacks() {
	wrong := bank{iban: h.bank.iban, today: h.bank.today}
	e := wrong.book(deposit("school", 5000))
	h.approveAll(isStatement)
	name := e.name()
	if n := len(slices.DeleteFunc(h.equalTo(name), h.isNew)); n > 0 {
		name += fmt.Sprint(":", n)
	}
	e.payments[0].name = "Typed by hand"
	a := h.anybody()
	h.post(a, "treasury record-statement --equal-lines new "+h.save(a, writeTable(wrong.download(bareTable, 0, 1))), leavesOpen)
	h.correct("--void %s", name)
	h.checkLines()
	h.saw(voidLine)
}

// longStatement needs several commands. Only one of them is approved before others record the same days.
func (h *history) longStatement() {
	h.approveAll(isStatement)
	first := len(h.bank.entries)
	for i := range 200 {
		p := deposit(pick(h, payers), cents(1000+i/2))
		p.text += strings.Repeat(" for the shares of the house", 4)
		h.bank.book(p)
	}
	a, d := h.anybody(), h.bank.download(camt, first, len(h.bank.entries))
	h.post(a, "treasury record-statement "+h.save(a, d.write(d)), leavesOpen)
	h.noteRecorded(d)
	if parts := slices.DeleteFunc(slices.Clone(h.posted), isPayout); len(parts) > 1 {
		h.approve(parts[len(parts)-1])
		h.saw(partlyApproved)
	}
	h.someStatement()
}
