package fsm

import "github.com/tallyvault/tallyvault/internal/sentence"

// DisbursementReceipt states one step of a disbursement: the state after it, the cause,
// and the transfers.
type DisbursementReceipt struct {
	ReceiptHead    `doc:"One step of a disbursement: the state after it, its cause, and the transfers that it made."`
	Disbursement   Identity     `json:"disbursement" doc:"ID of the command that proposed it"`
	Step           uint64       `json:"step" doc:"counted from 1 for each disbursement"`
	Action         string       `json:"action" enum:"propose,amend,open,vote,count,reserve,timelock,confirm,execute,finalize,rollback,cancel,veto,expire,extend,fail"`
	From           string       `json:"from,optional" doc:"status before; absent for a proposal"`
	Status         string       `json:"status" doc:"status after" enum:"draft,voting,queued,timelocked,executed,finalized,rolled_back,rejected,cancelled,expired"`
	By             string       `json:"by,optional" doc:"principals that caused it, separated by commas; absent if time did"`
	Proposer       string       `json:"proposer"`
	Title          string       `json:"title"`
	Content        [32]byte     `json:"content" doc:"hash of the body"`
	Destination    string       `json:"destination" doc:"account"`
	Asset          string       `json:"asset"`
	Amount         Amount       `json:"amount" doc:"minor units"`
	TreasuryHeight uint64       `json:"treasury_height" doc:"does not advance while the treasury is paused"`
	Due            uint64       `json:"due,optional" doc:"treasury height of the next automatic step"`
	Error          string       `json:"error,optional" doc:"current error of the disbursement"`
	Ending         string       `json:"ending,optional" doc:"why it ended" enum:"proposer,veto,floor,unopened,grace,error,window,committee"`
	Legs           []ReceiptLeg `json:"legs,optional" doc:"transfers, in order"`
	Facts          []Field      `json:"facts,optional" doc:"details of the step; they depend on the action"`
}

// ReceiptLeg is one transfer.
type ReceiptLeg struct {
	From   string `json:"from" doc:"account"`
	To     string `json:"to" doc:"account"`
	Amount Amount `json:"amount" doc:"minor units"`
}

// WithdrawalReceipt states one step of a withdrawal.
type WithdrawalReceipt struct {
	ReceiptHead `doc:"One step of a withdrawal: the state after it, its cause, and the transfers that it made."`
	Withdrawal  Identity     `json:"withdrawal" doc:"ID of the command that requested it, or id of the disbursement to a payee outside the cluster"`
	Step        uint64       `json:"step" doc:"counted from 1 for each withdrawal"`
	Action      string       `json:"action" enum:"withdraw,recall,payout,paid,failed,unknown"`
	State       string       `json:"state" doc:"state after" enum:"requested,sent,unknown,failed,paid,recalled"`
	By          string       `json:"by,optional" doc:"principals that caused it, separated by commas"`
	Account     string       `json:"account" doc:"account that the money comes from"`
	Asset       string       `json:"asset"`
	Amount      Amount       `json:"amount" doc:"minor units"`
	Payee       string       `json:"payee" doc:"where to pay the money outside the cluster"`
	Reference   string       `json:"reference,optional" doc:"reference of the latest payment outside the cluster"`
	Legs        []ReceiptLeg `json:"legs,optional" doc:"transfers, in order"`
}

// PauseReceipt states that a principal paused outflows. The end of a pause is in the
// receipt of the threshold command unpause.
type PauseReceipt struct {
	ReceiptHead    `doc:"A principal paused outflows."`
	Identity       Identity `json:"identity"`
	Scope          string   `json:"scope" enum:"treasury,all"`
	By             string   `json:"by"`
	Reason         string   `json:"reason"`
	TreasuryHeight uint64   `json:"treasury_height" doc:"treasury height at the pause; it does not advance until the pause ends"`
}

// StepText says what happened in the step.
func (r *DisbursementReceipt) StepText() string { return sentence.Steps[r.Action].String() }

// StepText says what happened in the step.
func (r *WithdrawalReceipt) StepText() string { return sentence.Steps[r.Action].String() }
