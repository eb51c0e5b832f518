package fsm

import "cmp"

// An Approval is the value of one signature on a threshold command.
type Approval struct {
	Principal string   // that signed, if the signature counts
	Refusal   *Refusal // why it does not count
}

// Approvals checks a threshold command of which signatures may still be missing. It returns the value
// of each signature. The refusal is for a command that no further signature can help.
func (v *View) Approvals(c *Command) ([]Approval, *Refusal) {
	switch {
	case c.refused != nil:
		return nil, c.refused
	case c.ThresholdHeader() == nil:
		return nil, refuse(InvalidTransition, Field{"reason", ReasonOneSignature}, Field{"command", c.Name()})
	}
	if refusal := cmp.Or(v.state.checkOpen(c), v.state.checkRule(c)); refusal != nil {
		return nil, refusal
	}
	approvals := make([]Approval, len(c.Sigs))
	for i := range approvals {
		alone := *c
		alone.KeyIDs, alone.Sigs, alone.checks = c.KeyIDs[i:i+1], c.Sigs[i:i+1], c.checks[i:i+1]
		keys, refusal := v.state.verifySigners(&alone)
		if refusal == nil {
			refusal = c.checkScope(keys[0])
		}
		if approvals[i].Refusal = refusal; refusal == nil {
			approvals[i].Principal = keys[0].Principal
		}
	}
	return approvals, nil
}
