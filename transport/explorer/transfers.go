package explorer

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/advice"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
	"github.com/tallyvault/tallyvault/treasury"
)

// transfersView is the queue of all bank transfers, with the bank's lines that wait for a decision.
type transfersView struct {
	Frame     frame
	Stages    []transferStage
	Open      int
	Next      string // address of the page with further open transfers
	Lines     api.BankLines
	Decisions []*suggestion // one for each bank account with such lines
	Records   []*suggestion
}

// transferStage is the transfers that stand alike.
type transferStage struct {
	state
	Jobs []transferJob
}

// Bounds of the queue: its open transfers, the paid and the returned ones that it reads, and those of each that it shows
// although they need nobody.
const openShown, endedRead, endedShown = 200, 200, 10

// bankCommands are the multisig commands that the queue lists while they are posted.
var bankCommands = []fsm.Type{fsm.TypePayout, fsm.TypeRecordPayout, fsm.TypeRecall, fsm.TypeRecordStatement, fsm.TypeDeposit, fsm.TypeDebit}

func transfersPage(v *visit) any {
	f := v.frame("Treasury", "Bank transfers")
	f.Pending = slices.DeleteFunc(slices.Clone(v.posted(f)), func(p Posted) bool {
		return !slices.ContainsFunc(bankCommands, func(t fsm.Type) bool { return t.String() == p.Command })
	})
	open := read(v, api.GetWithdrawals, stale("state", openTransfers(), "after", v.request.URL.Query().Get("after"), "limit", decimalText(openShown)))
	slices.SortStableFunc(open.Withdrawals, func(a, b api.Withdrawal) int {
		return cmp.Or(cmp.Compare(a.Changed.At, b.Changed.At), cmp.Compare(a.Reference, b.Reference))
	})
	out := transfersView{Frame: f, Open: len(open.Withdrawals), Next: f.nextPage("/transfers", "after", open.Next, nil)}
	ended := v.transferJobs(f, v.endedTransfers()...)
	v.addRepeats(f, ended)
	out.Stages = byStage(slices.Concat(v.transferJobs(f, open.Withdrawals...), ended))
	out.Lines = v.undecidedLines(f)
	accounts := bankAccounts(v.withoutProposed(f, out.Lines.Lines))
	for _, account := range accounts {
		title := "Decide the lines"
		if len(accounts) > 1 {
			title += " of " + account
		}
		decide := advice.Command("treasury record-statement").With("bank-account", account).With("post")
		out.Decisions = append(out.Decisions, f.labelled(title, decide.String()))
	}
	out.Records = buttons(f.Command(waiting.RecordStatement(v.rules())),
		f.Command("tallyvault deposit --account ACCOUNT --amount AMOUNT --reference TEXT --post"))
	return out
}

// endedTransfers reads the returned payments that nobody has repeated, and the latest of the other returns and paid transfers.
func (v *visit) endedTransfers() (list []api.Withdrawal) {
	returns := v.paidTransfers("returned")
	if len(returns) == endedRead && !slices.ContainsFunc(returns, func(w api.Withdrawal) bool { return !w.AwaitsRepeat() }) {
		v.lack("all payments that came back", &api.Problem{
			Cause: "It lists the latest " + decimalText(endedRead) + " that nobody has repeated.", Recovery: "Further ones follow once these are repeated.",
		})
	}
	otherReturns, arrived := 0, 0
	for _, w := range returns {
		if w.AwaitsRepeat() {
			list = append(list, w)
		} else if w.Returned != nil && otherReturns < endedShown {
			list, otherReturns = append(list, w), otherReturns+1
		}
	}
	for _, w := range v.paidTransfers("latest") {
		if w.Returned == nil && !w.Debit && arrived < endedShown {
			list, arrived = append(list, w), arrived+1
		}
	}
	return list
}

// paidTransfers reads paid transfers with a filter, the latest first. An older node lacks it, and has them only by ID.
func (v *visit) paidTransfers(filter string) []api.Withdrawal {
	query := stale("state", treasury.Paid.String(), filter, "true", "limit", decimalText(endedRead))
	if _, err := try(v, api.GetWithdrawals, query); isRefusedFilter(err) {
		query.Del(filter)
	}
	list := read(v, api.GetWithdrawals, query).Withdrawals
	slices.SortStableFunc(list, func(a, b api.Withdrawal) int { return cmp.Compare(b.LatestAt(), a.LatestAt()) })
	return list
}

// addRepeats gives the latest payments that came back their buttons, or says that they are paid again.
func (v *visit) addRepeats(f frame, jobs []transferJob) {
	left := maxNamed
	for i, j := range jobs {
		back := j.Returned
		if j.AwaitsRepeat() && left > 0 {
			left--
			d := allowed(v, api.GetDisbursement.Of(j.ID), stale(), http.StatusNotFound).Disbursement
			jobs[i].IsMine, jobs[i].Buttons = f.isAdmin(), buttons(f.RepeatSteps(d)...)
			back = d.Returned() // the list of an older node names no repeat
		}
		if back != nil && back.PaidAgainBy != "" {
			jobs[i].Line += " Another payment repeats it."
		}
	}
}

// byStage groups transfers in the order of their way. Rare stages stand before the ends.
func byStage(jobs []transferJob) []transferStage {
	stages := []transferStage{{state: toOrder}, {state: awaitsApproval}, {state: approved}, {state: taken}, {state: returned}, {state: paid}}
	for _, j := range jobs {
		i := slices.IndexFunc(stages, func(s transferStage) bool { return s.state == j.Stage })
		if i < 0 {
			i = len(stages) - 2
			stages = slices.Insert(stages, i, transferStage{state: j.Stage})
		}
		stages[i].Jobs = append(stages[i].Jobs, j)
	}
	return slices.DeleteFunc(stages, func(s transferStage) bool { return len(s.Jobs) == 0 })
}
