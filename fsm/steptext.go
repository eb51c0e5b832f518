package fsm

import "github.com/tallyvault/tallyvault/internal/sentence"

// StepText says what happened in the step.
func (r *DisbursementReceipt) StepText() string { return sentence.Steps[r.Action].String() }

// StepText says what happened in the step.
func (r *WithdrawalReceipt) StepText() string { return sentence.Steps[r.Action].String() }

// Fact returns a detail of the command by its name, or "".
func (r *ThresholdReceipt) Fact(name string) string {
	for _, f := range r.Facts {
		if f.Name == name {
			return f.Value
		}
	}
	return ""
}
