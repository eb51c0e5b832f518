package treasury

import "strings"

// Code is the stable name of a refusal. The set is closed.
type Code string

// The refusals of this package. The errors from StaleDependency on appear as
// failures of disbursements.
const (
	MalformedPayload   Code = "MalformedPayload"
	NotFound           Code = "NotFound"
	Unauthorized       Code = "Unauthorized"
	Paused             Code = "Paused"
	InvalidTarget      Code = "InvalidTarget"
	InvalidTransition  Code = "InvalidTransition"
	InsufficientFunds  Code = "InsufficientFunds"
	LimitExceeded      Code = "LimitExceeded"
	StaleDependency    Code = "StaleDependency"
	CircularDependency Code = "CircularDependency"
	ExecutionFailed    Code = "ExecutionFailed"
)

// The values of the field "reason". The set is closed.
const (
	ReasonMalformedAccount = "malformed_account"
	ReasonMalformedAsset   = "malformed_asset"
	ReasonMalformedID      = "malformed_id"
	ReasonZeroAmount       = "zero_amount"
	ReasonSameAccount      = "same_account"
	ReasonUnknownAccount   = "unknown_account"
	ReasonOtherAsset       = "other_asset"
	ReasonAmount           = "amount_out_of_range"
	ReasonOutOfRange       = "out_of_range"
	ReasonNotAscending     = "not_ascending"
	ReasonNotFromZero      = "not_from_zero"
	ReasonUnsupported      = "unsupported"
	ReasonTwice            = "twice"
	ReasonTaken            = "taken"
	ReasonHeldBack         = "held_back"
	ReasonHasLine          = "has_line"
	ReasonOtherRevision    = "other_revision"
	ReasonSum              = "other_sum"
	ReasonPayee            = "payee_account" // a payee account needs a payee, and no other account may have one
	ReasonNotProposer      = "not_the_proposer"
	ReasonProposer         = "proposer"
	ReasonConfirmed        = "confirmed"
	ReasonNotMember        = "not_in_a_house"
	ReasonVoteOpen         = "vote_open"
	ReasonVoteOver         = "vote_over"
	ReasonGraceOver        = "grace_over"
	ReasonTimelock         = "timelock"
	ReasonWindowOver       = "window_over"
	ReasonCharacters       = "characters"       // empty, or characters that cannot be compared safely
	ReasonLostPayout       = "lost_payout"      // the account owes a payout that a recovery has lost
	ReasonAddressTaken     = "address_of_payee" // the payment address belongs to another payee
	ReasonOtherAddress     = "other_address"    // the account has another payout address
	ReasonNoAddress        = "no_address"       // the account has no payout address
)

// The values of the field "limit" of a LimitExceeded. The set is closed. The caps
// and windows of the brackets appear there under their own names.
const (
	LimitAccounts        = "accounts"
	LimitLegs            = "legs"
	LimitMoney           = "money"
	LimitAccountSum      = "account_sum"
	LimitHouses          = "houses"
	LimitMembers         = "house_members"
	LimitDeps            = "deps"
	LimitExpected        = "expected_receipts"
	LimitSchedule        = "scheduled_epoch"
	LimitDisbursements   = "disbursements"
	LimitUnfinished      = "unfinished_of_proposer"
	LimitPayees          = "payees"
	LimitWithdrawals     = "withdrawals"
	LimitOpenWithdrawals = "open_withdrawals"
	LimitOwedPayouts     = "owed_payouts"
	LimitBudgets         = "budgets"
	LimitBudgetEpochs    = "budget_epochs"
	LimitRecalls         = "recalls"
	LimitLines           = "lines"
	LimitBookings        = "bookings"
	LimitUndecided       = "undecided_lines"
)

// The values of the field "kind" of a NotFound. The set is closed.
const (
	KindHouse         = "house"
	KindDisbursement  = "disbursement"
	KindWithdrawal    = "withdrawal"
	KindPayee         = "payee"
	KindPayout        = "payout"
	KindOwedPayout    = "owed_payout"
	KindBudget        = "budget"
	KindPayoutAddress = "payout_address"
)

// Field is one named fact of a refusal, with its value as a canonical string.
type Field struct {
	Name, Value string
}

// Refusal is an expected failure of a command. It is part of the replicated
// outcome, so its fields are ordered and depend only on the state and the command.
type Refusal struct {
	Code   Code
	Fields []Field
}

// Error returns the refusal in one line.
func (r *Refusal) Error() string {
	var b strings.Builder
	b.WriteString(string(r.Code))
	for _, f := range r.Fields {
		b.WriteByte(' ')
		b.WriteString(f.Name)
		b.WriteByte('=')
		b.WriteString(f.Value)
	}
	return b.String()
}

func refuse(code Code, fields ...Field) *Refusal {
	return &Refusal{Code: code, Fields: fields}
}

// malformed refuses the value of one field of a payload.
func malformed(field, reason string) *Refusal {
	return refuse(MalformedPayload, Field{"field", field}, Field{"reason", reason})
}

// notFound refuses an id that does not exist.
func notFound(kind, id string) *Refusal {
	return refuse(NotFound, Field{"kind", kind}, Field{"id", id})
}

// limitExceeded refuses a command that would exceed a named limit.
func limitExceeded(limit string, most uint64) *Refusal {
	return refuse(LimitExceeded, Field{"limit", limit}, Field{"max", u64(most)})
}
