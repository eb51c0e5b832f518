//go:build system

package payments

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/systemtest/rig"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/client"
)

type supplier struct{ id, name, iban string }

var (
	suppliers = []supplier{{"acme", "Acme GmbH", ibanOf(1)}, {"bolt", "Bolt KG", ibanOf(2)}, {"cable", "Cable AG", ibanOf(3)}}
	payers    = []string{"city", "school"}
)

// An invoice is owed exactly once.
type invoice struct {
	number string
	to     supplier
	amount cents
	id     string // of its latest disbursement
	votes  int    // for that
}

// A payRun has recorded references, or waits for that.
type payRun struct {
	id     string
	isList bool
	// documents are those that somebody has written, and will give to the bank.
	documents []document
	sender    *admin // who has given one to the bank, or nil
}

type document struct {
	owner     *admin
	id        string
	transfers []*payment
}

// propose proposes a new invoice, and gives it the first of two votes.
func (h *history) propose(to supplier, amount cents) *invoice {
	v := &invoice{number: fmt.Sprint("RE-", 101+len(h.invoices)), to: to, amount: amount}
	h.invoices = append(h.invoices, v)
	h.submit(v, fmt.Sprintf("--to %s --title Goods --invoice %s", to.id, v.number))
	return v
}

func (h *history) submit(v *invoice, flags string) {
	out, _ := h.run(h.anybody(), fmt.Sprintf("treasury submit %s --amount %s --open --yes", flags, v.amount))
	v.id, v.votes = find(out, `treasury vote (\w+)`), 0
	h.vote(v)
}

func (h *history) vote(v *invoice) {
	h.run(h.admins[(len(v.number)+int(v.amount)/100+v.votes)%len(h.admins)], "treasury vote "+v.id+" --verdict approve --yes")
	v.votes++
}

// finalize gives some invoices their second votes, and waits until they can be paid.
func (h *history) finalize(list ...*invoice) {
	for _, v := range list {
		if v.votes < 2 {
			h.vote(v)
		}
	}
	rig.Await(h, "the end of the rollback windows", func() error {
		if i := slices.IndexFunc(list, func(v *invoice) bool { return h.withdrawalOf(v).ID == "" }); i >= 0 {
			return fmt.Errorf("%s is not final", list[i].number)
		}
		return nil
	})
}

// withdrawalOf returns what "treasury withdrawals" shows of an invoice. It is zero before the disbursement is final.
func (h *history) withdrawalOf(v *invoice) api.Withdrawal {
	list, err := client.ReadAll(h.Context(), h.node, api.GetWithdrawals, nil)
	h.must(err)
	if i := slices.IndexFunc(list, func(w api.Withdrawal) bool { return strings.HasPrefix(w.ID, v.id) }); i >= 0 {
		return list[i]
	}
	return api.Withdrawal{}
}

// repeatReturned proposes the invoices again whose paid transfers came back.
func (h *history) repeatReturned() {
	for _, v := range h.invoices {
		if h.withdrawalOf(v).Returned != nil {
			h.saw(repeatedDisbursement)
			h.submit(v, "--repeats "+v.id)
			h.finalize(v)
		}
	}
}

// startRun posts the references of all transfers that the program offers. It returns nil if there is none.
func (h *history) startRun(isList bool) *payRun {
	line := "treasury payouts --retry"
	if isList {
		line += " --by-hand"
	}
	out, done := h.post(h.anybody(), line, "no transfer is to be made")
	if has(out, isHeld) {
		h.saw(heldReference)
	}
	if !done {
		return nil
	}
	r := &payRun{id: find(out, `--again (\S+)`), isList: isList}
	h.runs = append(h.runs, r)
	return r
}

// Refusals after which a pay run has nothing left for the bank, and those that end once a line is decided or approved.
const (
	nothingLeft = `no transfer is recorded|for every transfer of`
	isHeld      = `may have been paid already`
	mustWait    = isHeld + `|has a RESULT`
)

// write has an admin write the document of a run. She passes the flags that the program advises if they state the truth:
// the bank has no document of the run, and nobody is about to send one. She later sends each file that she gets.
func (h *history) write(a *admin, r *payRun) {
	name := h.newName()
	line := r.command() + " --out " + name
	out, done := h.run(a, line, nothingLeft, mustWait, "--not-at-bank", "has this file already")
	if !done && !has(out, nothingLeft+"|"+mustWait) && r.sender == nil && r.documents == nil {
		if line += " --not-at-bank"; has(out, "--take-from") {
			h.saw(takeOver)
			line += " --take-from " + find(out, `--take-from (\S+)`)
		}
		out, _ = h.run(a, line, mustWait)
	}
	switch file, err := os.ReadFile(a.path(name)); {
	case err == nil:
		h.keep(a, r, file)
	case has(out, nothingLeft):
		h.runs = slices.DeleteFunc(h.runs, func(other *payRun) bool { return other == r })
	case has(out, isHeld):
		h.saw(heldDocument)
	case has(out, "--take-from"):
		h.saw(refusedRival)
	}
}

func (r *payRun) command() string {
	if r.isList {
		return "treasury payouts --format csv --again " + r.id
	}
	return "treasury payouts --format sepa --again " + r.id
}

func (h *history) keep(a *admin, r *payRun, file []byte) {
	d := document{owner: a}
	var err error
	if r.isList {
		d.transfers, err = readList(file)
	} else {
		d.id, d.transfers, err = readSEPA(file)
	}
	h.must(err)
	r.documents = append(r.documents, d)
}

// send gives the written documents of a run to the bank, each once.
func (h *history) send(r *payRun, asSum bool) {
	for _, d := range r.documents {
		h.note("%s gives %d transfers of %s to the bank", d.owner.name, len(d.transfers), r.id)
		switch asSum = asSum && !r.isList; {
		case r.isList:
			h.saw(typedList)
		case asSum && len(d.transfers) > 1:
			h.saw(batchBooking)
		}
		h.bank.execute(d.id, d.transfers, asSum)
		r.sender = d.owner
	}
	r.documents = nil
	for _, v := range h.invoices {
		if n := len(h.bank.paidFor(v.number)); n > 1 {
			h.Fatalf("the bank has paid %s %d times", v.number, n)
		}
	}
}

// finishRun takes a run to the bank, unless the program refuses that.
func (h *history) finishRun(r *payRun, asSum bool) {
	h.approveAll(isPayout)
	if r.sender == nil && r.documents == nil {
		h.write(h.anybody(), r)
	}
	h.send(r, asSum)
}

// payAll finishes the open runs, and makes one for all other transfers.
func (h *history) payAll(asSum bool) {
	for _, r := range slices.Clone(h.runs) {
		h.finishRun(r, asSum)
	}
	h.repeatReturned()
	if r := h.startRun(!asSum && h.oneIn(4)); r != nil {
		h.finishRun(r, asSum)
	}
}

// payByHand pays an invoice in online banking, and has the line recorded before anybody writes a document.
// It stays undecided until [history.putOff] is cleared.
func (h *history) payByHand(v *invoice, surcharge cents, named bool) *entry {
	p := &payment{amount: -v.amount - surcharge, iban: v.to.iban, text: "Invoice " + v.number}
	if named {
		p.name = v.to.name
	}
	h.note("somebody pays %s by hand", v.number)
	e := h.bank.book(p)
	h.putOff[e] = true
	h.recordLatest()
	h.approveAll(isStatement)
	return e
}

func isStatement(p posted) bool { return p.isStatement }

func isPayout(p posted) bool { return !p.isStatement }

// approveAll approves some of the posted commands, in any order.
func (h *history) approveAll(which func(posted) bool) {
	for {
		list := slices.DeleteFunc(slices.Clone(h.posted), func(p posted) bool { return !which(p) })
		if len(list) == 0 {
			return
		}
		h.approve(pick(h, list))
	}
}

// approve has a second admin approve a command. If the program refuses references, their author declines them.
func (h *history) approve(p posted) {
	at := slices.Index(h.posted, p)
	if p.isStatement && slices.ContainsFunc(h.posted[:at], isStatement) {
		h.saw(approvalOutOfOrder)
	}
	h.posted = slices.Delete(h.posted, at, at+1)
	refusal := "held_back|undecided"
	if p.isStatement {
		refusal = "REFUSED: line"
	}
	if _, done := h.run(h.another(p.author), "command approve --yes "+p.id, refusal); !done && !p.isStatement {
		h.run(p.author, "command decline --reason outdated "+p.id)
	}
}
