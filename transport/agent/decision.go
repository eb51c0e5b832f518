package agent

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/oracle"
	"github.com/tallyvault/tallyvault/transport/api"
)

// Decision is a line of the decision log: the vote on a reading with its
// explanation.
type Decision struct {
	At          int64       `json:"at" doc:"when it was decided, unix ms"`
	Market      string      `json:"market"`
	Number      api.Uint64  `json:"number"`
	Identity    string      `json:"identity"`
	Meter       string      `json:"meter"`
	Register    api.Uint64  `json:"register"`
	MeasuredAt  int64       `json:"measured_at"`
	AcceptedAt  int64       `json:"accepted_at"`
	Earlier     *api.Base   `json:"earlier,omitempty" doc:"register that the reading was compared with"`
	Vote        Vote        `json:"vote"`
	Reason      Reason      `json:"reason"`
	Rule        int         `json:"rule,omitempty" doc:"number of the rule, from 1"`
	Value       string      `json:"value,omitempty" doc:"value that exceeded the limit"`
	Limit       string      `json:"limit,omitempty"`
	Explanation string      `json:"words"`
	Observed    *api.Uint64 `json:"observed,omitempty" doc:"register that the oracle reported with its vote"`

	Base     *api.Base  `json:"base,omitempty" doc:"base of the meter, if it differs from earlier"`
	Excluded api.Uint64 `json:"excluded,omitempty" doc:"units of the register that do not count"`
	Cause    string     `json:"cause,omitempty" enum:"rate,step,night,dark,not_found,not_working,duplicate,ineligible,no_evidence,sample" doc:"limit that the newest of these units exceeded, or the finding in exclude"`
	Jump     api.Uint64 `json:"jump,omitempty" doc:"units that this reading added to them"`
	Stated   bool       `json:"stated,omitempty" doc:"whether the vote states them"`
	Doubtful bool       `json:"doubtful,omitempty" doc:"whether the register may be false; the next reading decides"`

	// Deprecated: use Explanation. [ReadDecisions] fills both.
	Words string `json:"-"`
}

func decisionOn(r *api.Reading, v Verdict, now int64) Decision {
	d := Decision{
		At: now, Market: r.Market, Number: r.Number, Identity: r.Identity, Meter: r.Meter,
		Register: *r.Register, MeasuredAt: r.MeasuredAt, AcceptedAt: r.AcceptedAt,
		Vote: v.Vote, Reason: v.Reason, Rule: v.Rule, Value: v.Value, Limit: v.Limit, Explanation: v.Explanation,
		Observed: (*api.Uint64)(v.Observed),
	}
	d.Excluded, d.Cause, d.Jump, d.Stated, d.Doubtful = api.Uint64(v.Excluded), v.Cause, api.Uint64(v.Jump), v.Stated, v.Doubtful
	if v.Earlier != nil {
		d.Earlier = &api.Base{Register: api.Uint64(v.Earlier.Value), MeasuredAt: v.Earlier.MeasuredAt, Excluded: api.Uint64(v.EarlierExcluded)}
	}
	if r.Base != nil && (d.Earlier == nil || *r.Base != *d.Earlier) {
		d.Base = r.Base
	}
	return d
}

// check rejects a line that this program cannot have written.
func (d Decision) check() error {
	_, err := envelope.ParseIdentity(d.Identity)
	switch {
	case err != nil:
		return fmt.Errorf("identity: %w", err)
	case d.Number == 0 || d.Market == "" || d.Meter == "":
		return errors.New("the number, market or meter is missing")
	case d.Vote != Accept && d.Vote != Reject && d.Vote != Abstain:
		return fmt.Errorf("%q is not a vote", d.Vote)
	}
	return nil
}

// ballot returns the vote of the decision.
func (d Decision) ballot() ballot {
	id, _ := envelope.ParseIdentity(d.Identity) // checked when the line was read
	b := ballot{number: uint64(d.Number), identity: oracle.Identity(id), meter: d.Meter, acceptedAt: d.AcceptedAt, vote: d.Vote, observed: (*uint64)(d.Observed)}
	if d.Stated && d.Vote == Accept {
		b.excluded = &exclusion{uint64(d.Excluded), d.Cause}
	}
	return b
}

// reading returns the reading as it was evaluated.
func (d Decision) reading() Reading {
	c := Reading{Market: d.Market, Meter: d.Meter, Register: Register{uint64(d.Register), d.MeasuredAt}, AcceptedAt: d.AcceptedAt}
	c.setBase(cmp.Or(d.Base, d.Earlier))
	return c
}

// verdict returns the part of the verdict that later evaluations need.
func (d Decision) verdict() Verdict {
	return Verdict{
		Vote: d.Vote, Reason: d.Reason,
		Excluded: uint64(d.Excluded), Cause: d.Cause, Jump: uint64(d.Jump), Stated: d.Stated, Doubtful: d.Doubtful,
	}
}

// setBase sets the meter's base, unless there is none.
func (c *Reading) setBase(b *api.Base) {
	if b != nil {
		c.Base, c.BaseExcluded, c.BaseRefunded = &Register{uint64(b.Register), b.MeasuredAt}, uint64(b.Excluded), uint64(b.Refunded)
	}
}
