package query

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/rights"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

// OutcomeEnd is the size of the smallest journal that contains a whole outcome.
func OutcomeEnd(o *fsm.Outcome) uint64 {
	end := o.Leaf
	for _, leaf := range o.Receipts {
		end = max(end, leaf)
	}
	return end + 1
}

// OutcomeOf converts an outcome for the API. It is final once the published checkpoint
// covers its command and all its receipts.
func OutcomeOf(o *fsm.Outcome, finalSize uint64) api.Outcome {
	out := api.Outcome{
		ID: o.ID.String(), Command: o.Type.String(), Accepted: o.Refusal == nil,
		Entry: api.Uint64(o.Entry), Height: api.Uint64(o.Height), At: o.At, Leaf: api.Uint64(o.Leaf),
		Receipts: api.Uint64s(o.Receipts), Final: OutcomeEnd(o) <= finalSize,
	}
	if o.Refusal == nil && o.Type == fsm.TypeSubmitReadings {
		if market, number, some := o.FirstReading(); some {
			out.Result = map[string]string{"first": fsm.NumberKey(market, number)}
		}
		out.Refused = refusedOf(o.Type, o.RefusedReadings())
		return out
	}
	if refused := slices.Concat(o.RefusedPayments(), o.RefusedLines()); len(refused) > 0 { // each is one of the last facts
		out.Result, out.Refused = fieldsOf(o.Result[:len(o.Result)-len(refused)]), refusedOf(o.Type, refused)
		return out
	}
	if o.Refusal == nil {
		out.Result = fieldsOf(o.Result)
		return out
	}
	out.Code, out.Fields = string(o.Refusal.Code), fieldsOf(o.Refusal.Fields)
	out.Cause, out.Recovery = WordingOf(o.Refusal)
	return out
}

// refusedOf converts the refused elements of a command's list.
func refusedOf(command fsm.Type, list []fsm.RefusedElements) (out []api.RefusedReadings) {
	for _, r := range list {
		cause, recovery := WordingOf(refusalInList(command, r))
		out = append(out, api.RefusedReadings{Code: string(r.Code), Reason: r.Reason, Cause: cause, Recovery: recovery, Positions: r.Positions})
	}
	return out
}

// refusalInList restores a refusal as far as its wording needs it. A list keeps only the code and the reason.
func refusalInList(command fsm.Type, r fsm.RefusedElements) *fsm.Refusal {
	fields := []fsm.Field{{Name: "reason", Value: r.Reason}}
	if command == fsm.TypeSubmitReadings && r.Code == fsm.InvalidTransition { // only one check of a reading has this code
		fields = append(fields, fsm.Field{Name: "current", Value: noElectorate})
	}
	if command == fsm.TypeRecordStatement { // its bookings have the rules of deposits and debits, which name a state
		fields = append(fields, fsm.Field{Name: "current", Value: r.Reason})
	}
	return &fsm.Refusal{Code: r.Code, Fields: fields}
}

// WholeOutcome is OutcomeOf with the facts in this node's journal that explain a refusal. Who enters a
// payment twice reads what it was recorded as.
func WholeOutcome(s State, o *fsm.Outcome) api.Outcome {
	out := OutcomeOf(o, s.Node.FinalSize())
	if out.Result["waits_until"] != "" {
		leaves, _ := s.Node.Refs(fsm.RefSubject, fsm.Subject("identity", out.ID)) // the outcome is whole without them
		out.Notices = api.Uint64s(leaves)
	}
	if o.Refusal != nil {
		out.Cause = cmp.Or(earlierDeposit(s, o.Type, o.Refusal), out.Cause)
	}
	return out
}

// earlierDeposit describes the deposit because of which another one with its reference is refused. It returns ""
// for other refusals, and if this node's journal lacks the deposit.
func earlierDeposit(s State, command fsm.Type, r *fsm.Refusal) string {
	if command != fsm.TypeDeposit || r.Field("current") != fsm.Deposited {
		return ""
	}
	s.View = s.Node.View()
	earlier, err := depositsNamed(s, rights.Reader{All: true}, r.Field("reference")) // only admins send deposits
	if err != nil || len(earlier) == 0 {
		return ""
	}
	d := earlier[0]
	return fmt.Sprintf("The reference %+q is recorded already: %s for %s on %s (receipt %d).", r.Field("reference"),
		s.Amount(d.Amount), d.Account, time.UnixMilli(d.At).UTC().Format(time.DateOnly), d.Leaf)
}

// rowsPerWork is the cost of one work unit of a command, in rows.
const rowsPerWork = 16

// Trial applies commands to a trial, and to a second one in which the admins' delay is over.
func Trial(s State, now *fsm.Trial, commands []*fsm.Command) (api.Trial, error) {
	s.View = now.View()
	if err := s.ChargeRows(rowsPerWork * trialWork(s.View, commands)); err != nil {
		return api.Trial{}, err
	}
	answer := api.Trial{Facts: s.Facts()}
	later := now.AfterDelay(commands)
	for _, c := range commands {
		one := api.TriedCommand{ID: c.Identity().String(), Changes: []api.Change{}}
		s.View = now.View()
		if tried := later.Apply(c); now.HasWaiting() {
			one.AfterDelay = new(trialOutcome(s, c, tried))
		}
		one.Now = trialOutcome(s, c, now.Apply(c))
		if one.Now.Refusal == nil {
			one.Changes = waiting.Changes(s.View, c)
		}
		answer.Commands = append(answer.Commands, one)
	}
	return answer, nil
}

// trialWork returns the work units of both trials.
func trialWork(v *fsm.View, commands []*fsm.Command) (units int) {
	for _, c := range commands {
		units += 2 * c.Work()
	}
	for _, d := range v.Delayed() {
		units += d.Command.Work()
	}
	return units
}

func trialOutcome(s State, c *fsm.Command, tried fsm.Tried) api.TrialOutcome {
	out := api.TrialOutcome{Result: fieldsOf(tried.Result)}
	if tried.Refusal != nil {
		out.Refusal = trialProblem(s, c, tried.Refusal)
	}
	for _, row := range tried.Rows {
		out.Rows = append(out.Rows, api.RefusedRow{Position: row.Position, Refusal: trialProblem(s, c, row.Refusal)})
	}
	return out
}

// trialProblem returns a refusal in the words that the real command would get.
func trialProblem(s State, c *fsm.Command, r *fsm.Refusal) *api.Problem {
	p := ProblemFrom(r)
	if cause := earlierDeposit(s, c.Type, r); cause != "" {
		p.Cause, p.Detail = cause, cause
	}
	if r.Code == fsm.Paused {
		ExplainPause(s, p)
	}
	return p
}
