package query

import (
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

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
