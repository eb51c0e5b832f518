package api

import "fmt"

// Moment is the replicated time and height of an event.
type Moment struct {
	At     int64  `json:"at" doc:"unix ms"`
	Height Uint64 `json:"height"`
}

// Due is a treasury height with the earliest time at which it is reached.
type Due struct {
	TreasuryHeight Uint64 `json:"treasury_height"`
	At             int64  `json:"at,omitempty" doc:"earliest time, unix ms; absent while the treasury is paused"`
}

// HouseFloor is the share of a house's weight that must approve. A house is a group of
// voters with a quorum of its own.
type HouseFloor struct {
	House string `json:"house"`
	Ppm   uint32 `json:"ppm" doc:"millionths of the house's weight"`
}

// Terms are the conditions of a disbursement. Windows are measured in epochs.
type Terms struct {
	Quorum               []HouseFloor `json:"quorum"`
	VoteWindowEpochs     Uint64       `json:"vote_window_epochs"`
	TimelockEpochs       Uint64       `json:"timelock_epochs"`
	RollbackWindowEpochs Uint64       `json:"rollback_window_epochs"`
}

// HouseTally is the result of a house's vote so far, or the final result.
type HouseTally struct {
	House    string `json:"house"`
	Ppm      uint32 `json:"ppm"`
	Weight   Uint64 `json:"weight" doc:"weight of the whole house when the vote opened"`
	Approve  Uint64 `json:"approve"`
	Reject   Uint64 `json:"reject"`
	Required Uint64 `json:"required" doc:"approving weight needed"`
}

// Ballot is one person's vote. Ballots are kept while the vote is open.
type Ballot struct {
	Principal string `json:"principal"`
	Verdict   string `json:"verdict" enum:"approve,reject"`
}

// ExpectedReceipt is a receipt that the recipient is expected to show for the money.
type ExpectedReceipt struct {
	Account string `json:"account"`
	Amount  string `json:"amount"`
}

// Failure is the error because of which a disbursement could not continue.
type Failure struct {
	Code     string   `json:"code" doc:"InsufficientFunds, InvalidTarget, StaleDependency, CircularDependency or ExecutionFailed"`
	Detail   string   `json:"detail" doc:"stable name of the exact cause"`
	Subject  string   `json:"subject,omitempty" doc:"the account or disbursement that causes the error"`
	Cycle    []string `json:"cycle,omitempty" doc:"for CircularDependency: the ids of the disbursements in the cycle"`
	Attempts uint32   `json:"attempts"`
	First    int64    `json:"first" doc:"unix ms"`
	Last     int64    `json:"last" doc:"unix ms"`
	Next     *Due     `json:"next,omitempty" doc:"time of the next automatic attempt; absent if an event or a person must come first"`
	Retries  bool     `json:"retries" doc:"whether the cluster tries again automatically"`
	Who      string   `json:"who" doc:"who must act" example:"admins"`
	Recovery string   `json:"recovery"`
}

// DisbursementWait is the reason why an open disbursement is waiting.
type DisbursementWait struct {
	For      string   `json:"for" doc:"opening, votes, funds, dependencies, timelock, confirmation, retry, rollback_window, executor or unpause"`
	Who      string   `json:"who" doc:"who can act now"`
	Until    *Due     `json:"until,omitempty" doc:"when the wait ends without any action"`
	On       []string `json:"on,omitempty" doc:"dependencies that are not finalized"`
	Missing  []string `json:"missing,omitempty" doc:"those who can still vote"`
	Sentence string   `json:"sentence"`
}

// Disbursement is a payment out of the treasury.
type Disbursement struct {
	ID               string            `json:"id" doc:"ID of the command that proposed it"`
	Sequence         Uint64            `json:"sequence" doc:"number in order of proposal, from 1; lists use it as their position"`
	Status           string            `json:"status" enum:"draft,voting,queued,timelocked,executed,finalized,rolled_back,rejected,cancelled,expired"`
	Proposer         string            `json:"proposer"`
	ProposerName     string            `json:"proposer_name,omitempty" doc:"name of the proposer for people"`
	Title            string            `json:"title"`
	Summary          string            `json:"summary,omitempty"`
	Destination      string            `json:"destination" doc:"account that receives the money"`
	DestinationName  string            `json:"destination_name,omitempty" doc:"name of the provider or payer who receives the money, for people"`
	Payee            string            `json:"payee,omitempty" doc:"recipient outside the cluster"`
	Asset            string            `json:"asset"`
	Amount           string            `json:"amount" doc:"minor units"`
	Memo             string            `json:"memo,omitempty"`
	Deps             []string          `json:"deps,omitempty" doc:"disbursements that must be finalized first"`
	ScheduledEpoch   Uint64            `json:"scheduled_epoch,omitempty"`
	ExpectedReceipts []ExpectedReceipt `json:"expected_receipts,omitempty"`
	Invoices         []Invoice         `json:"invoices,omitempty" doc:"the expected receipts whose account is invoice:NUMBER"`
	SameNumber       string            `json:"same_number,omitempty" doc:"only in same_invoice: the invoice number that both payments have; absent if only their texts are equal"`
	Content          string            `json:"content" doc:"hash of the body; votes refer to it"`
	Source           *Uint64           `json:"source,omitempty" doc:"once the disbursement has ended: the journal leaf of the command that supplied the text in this response"`
	Asked            Terms             `json:"asked" doc:"terms requested in the body; for windows of zero and for houses that are not listed, the terms of the bracket apply"`
	Terms            *Terms            `json:"terms,omitempty" doc:"terms in force since the vote opened"`
	Tallies          []HouseTally      `json:"tallies,omitempty"`
	Reserved         bool              `json:"reserved"`
	Confirmed        []string          `json:"confirmed,omitempty" doc:"who has confirmed the execution, if two people must agree"`
	Proposed         *Moment           `json:"proposed,omitempty"`
	Opened           *Moment           `json:"opened,omitempty"`
	Queued           *Moment           `json:"queued,omitempty"`
	Timelocked       *Moment           `json:"timelocked,omitempty"`
	Executed         *Moment           `json:"executed,omitempty"`
	Ended            *Moment           `json:"ended,omitempty"`
	Ending           string            `json:"ending,omitempty" doc:"why the disbursement ended: proposer, veto, floor, unopened, grace, error, window or committee"`
	Result           string            `json:"result,omitempty" doc:"the ending in words"`
	Due              *Due              `json:"due,omitempty" doc:"next change that happens without any action"`
	Failure          *Failure          `json:"failure,omitempty"`
	Transfer         *BankTransfer     `json:"transfer,omitempty" doc:"the bank transfer to a recipient outside the cluster; absent until the disbursement is finalized"`
	Waits            *DisbursementWait `json:"waits,omitempty" doc:"absent once the disbursement has ended"`
	Next             []string          `json:"next" doc:"possible next statuses"`
}

// Disbursements is a page of disbursements, newest proposal first.
type Disbursements struct {
	Page
	Disbursements []Disbursement `json:"disbursements"`
}

// OneDisbursement is the answer about a single disbursement, with the ballots while the
// vote is open and with the disbursements that depend on it.
type OneDisbursement struct {
	Facts
	Disbursement
	Ballots     []Ballot       `json:"ballots,omitempty"`
	Dependents  []string       `json:"dependents,omitempty" doc:"at most 100 disbursements that depend on this one"`
	SameInvoice []Disbursement `json:"same_invoice,omitempty" doc:"at most 100 other payments to the recipient, under way or made, with the same invoice number or else the same text. The amount may differ. The newest 500 are compared"`
	Earliest    *Dates         `json:"earliest,omitempty" doc:"earliest dates, if everybody acts immediately and nothing fails; absent once the disbursement has ended, and while a dependency is missing or cannot finish"`
}

// Dates are the earliest dates of a disbursement, including its dependencies.
type Dates struct {
	Executed  Due `json:"executed"`
	Finalized Due `json:"finalized"`
}

// TreasuryEvent is one step in the history of a disbursement, with its receipt.
type TreasuryEvent struct {
	Receipt
	Proof string `json:"proof" doc:"path of the proof, which exists once the receipt is final"`
}

// Timeline is the history of a disbursement and of the withdrawal that it caused.
type Timeline struct {
	Facts
	Disbursement string          `json:"disbursement"`
	Events       []TreasuryEvent `json:"events" doc:"receipts in order"`
	Returns      []TreasuryEvent `json:"returns,omitempty" doc:"after the events: the deposit that has brought the paid transfer back"`
}

// TreasuryMoney is the treasury's balance: initial + accrued - executed + compensated - debited =
// current, and reserved + free = current.
type TreasuryMoney struct {
	Asset       string `json:"asset"`
	Initial     string `json:"initial"`
	Accrued     string `json:"accrued" doc:"all deposits, fees and fines received"`
	Executed    string `json:"executed" doc:"all amounts paid out"`
	Compensated string `json:"compensated" doc:"all amounts returned by rollbacks and by recalls of payees' withdrawals"`
	Debited     string `json:"debited,omitempty" doc:"all debits of the treasury, such as bank fees and reversed deposits"`
	SetAside    string `json:"set_aside,omitempty" doc:"owed debits of the treasury and owed payouts to payees; disbursements reserve only free money beyond it"`
	Current     string `json:"current"`
	Reserved    string `json:"reserved" doc:"reserved for queued and timelocked disbursements"`
	Free        string `json:"free"`
	Held        string `json:"held" doc:"paid out, but still in the rollback window"`
	Leaving     string `json:"leaving" doc:"withdrawals not yet paid out"`

	Disputes DisputedMoney `json:"disputes"`
}

// DisputedMoney is the money that disputes of settlements hold, and that they have moved. None of it
// belongs to the treasury, except for paid fines.
type DisputedMoney struct {
	Open      Uint64 `json:"open" doc:"number of open disputes"`
	Bonds     string `json:"bonds" doc:"bonds of open disputes: the balance of account bonds/held"`
	Disputed  string `json:"disputed" doc:"held amounts that open disputes concern, including fees"`
	Refunded  string `json:"refunded" doc:"all held earnings that went back to payers, without fees"`
	Fined     string `json:"fined" doc:"all fines of providers"`
	FinesOwed string `json:"fines_owed" doc:"the part of them that is not paid yet"`
}

// TreasuryBalance is the answer about the treasury's money.
type TreasuryBalance struct {
	Facts
	TreasuryMoney
}

// TreasuryFlow is the money moved in one epoch.
type TreasuryFlow struct {
	Epoch       Uint64 `json:"epoch"`
	Accrued     string `json:"accrued"`
	Executed    string `json:"executed"`
	Compensated string `json:"compensated"`
	Debited     string `json:"debited,omitempty"`
	Executions  Uint64 `json:"executions"`
	Current     string `json:"current" doc:"balance at the end of the epoch"`
	At          int64  `json:"at" doc:"time of the last movement in the epoch, unix ms"`
}

// Steps of a disbursement that move money.
const (
	MoneyReserved = "reserved" // it was approved
	MoneyPaid     = "paid"     // it is held for the recipient
	MoneyFinal    = "final"    // the recipient owns it
	MoneyReturned = "returned" // it is free again
)

// TreasuryMoment is the treasury's money after a change.
type TreasuryMoment struct {
	At           int64  `json:"at" doc:"unix ms"`
	Free         string `json:"free"`
	Reserved     string `json:"reserved"`
	Held         string `json:"held"`
	Leaving      string `json:"leaving"`
	Step         string `json:"step,omitempty" enum:"reserved,paid,final,returned" doc:"what a disbursement did; absent for income and withdrawals"`
	Disbursement string `json:"disbursement,omitempty"`
	Title        string `json:"title,omitempty"`
	Amount       string `json:"amount,omitempty" doc:"amount of the disbursement"`
}

// TreasuryCourse shows the treasury's money over time. The names of amounts are those of its balance.
type TreasuryCourse struct {
	Facts
	Asset   string           `json:"asset"`
	Now     int64            `json:"now" doc:"current replicated time, unix ms; the last moment still holds"`
	Moments []TreasuryMoment `json:"moments" doc:"the oldest first; the newest 300 steps of disbursements, and a selection of the other movements"`
}

// TreasuryHistory is a page of epochs in which money moved, newest first.
type TreasuryHistory struct {
	Page
	Epochs []TreasuryFlow `json:"epochs"`
}

// StatusCount is the number of disbursements in a status, with their total amount.
type StatusCount struct {
	Status string `json:"status"`
	Count  Uint64 `json:"count"`
	Amount string `json:"amount"`
}

// WaitCount is the number of unfinished disbursements that wait for the same thing, with their total amount.
type WaitCount struct {
	For    string `json:"for" doc:"as in the waits of a disbursement"`
	Count  Uint64 `json:"count"`
	Amount string `json:"amount"`
}

// Executor is the health of the executor, which carries out due disbursements.
type Executor struct {
	Overdue     Uint64  `json:"overdue" doc:"number of disbursements whose time has come but that are not executed yet"`
	Warning     bool    `json:"warning" doc:"more than 50 overdue for 2 epochs"`
	Stalled     bool    `json:"stalled" doc:"more than 100 overdue for more than 3 epochs"`
	LastTick    *Moment `json:"last_tick,omitempty"`
	LastSuccess *Moment `json:"last_success,omitempty"`
	LastError   string  `json:"last_error,omitempty" doc:"code and detail"`
	LastFailed  string  `json:"last_failed,omitempty" doc:"the disbursement that caused the last error"`
	Matured     Uint64  `json:"matured" doc:"number of timelocks that have ended so far"`
	Executed    Uint64  `json:"executed" doc:"number of disbursements executed so far"`
	LagAverage  Uint64  `json:"lag_average_ms" doc:"average time from queued to executed"`
	LagMax      Uint64  `json:"lag_max_ms"`
	OldestAge   Uint64  `json:"oldest_age_ms" doc:"time since the oldest overdue disbursement was queued; 0 if there is none"`
}

// TreasurySummary is an overview of the treasury.
type TreasurySummary struct {
	Facts
	TreasuryHeight Uint64        `json:"treasury_height" doc:"height that does not advance while the treasury is paused"`
	Paused         []string      `json:"paused" doc:"paused scopes"`
	Pauses         []Pause       `json:"pauses" doc:"who paused them, since when, and how each pause ends"`
	Counts         []StatusCount `json:"counts"`
	Waiting        []WaitCount   `json:"waiting" doc:"all unfinished disbursements, by what they wait for"`
	Current        string        `json:"current"`
	Free           string        `json:"free"`
	SetAside       string        `json:"set_aside,omitempty" doc:"owed by the treasury; disbursements reserve only free money beyond it"`
	Debited        string        `json:"debited,omitempty" doc:"all debits of the treasury"`
	Disputes       DisputedMoney `json:"disputes"`
	LastChange     *TreasuryFlow `json:"last_change,omitempty" doc:"the newest epoch in which money moved"`
	Executor       Executor      `json:"executor"`
}

// Withdrawal is money that is leaving the cluster.
type Withdrawal struct {
	ID          string `json:"id" doc:"ID of the command that requested it, or id of the disbursement to a payee outside the cluster"`
	State       string `json:"state" enum:"requested,sent,unknown,failed,paid,recalled,owed" doc:"owed occurs only in the lists of payouts and of owed payouts: the money is gone from the bank or due for a correction, and the account lacks it"`
	Account     string `json:"account"`
	DisplayName string `json:"display_name,omitempty" doc:"name of its owner for people"`
	Asset       string `json:"asset"`
	Amount      string `json:"amount"`
	Payee       string `json:"payee"`
	Reference   string `json:"reference,omitempty" doc:"reference of the latest payment outside the cluster"`
	Payouts     uint32 `json:"payouts"`
	Debit       bool   `json:"debit,omitempty" doc:"it books money that is gone or never came; payee is its note"`
	NotSent     bool   `json:"not_sent,omitempty" doc:"it failed in a recovery without a payment; its owner may have cancelled it in the lost part"`
	Registered  string `json:"registered,omitempty" doc:"the registered account of the owner of an open withdrawal; a payout to any other is refused"`
	NewAddress  bool   `json:"new_address,omitempty" doc:"the withdrawal is open, and its owner has never been paid to this address"`
	CameBack    string `json:"came_back,omitempty" doc:"the withdrawal is open, and the last transfer to this address, which had this reference, came back or failed"`
	DuplicateOf string `json:"duplicate_of,omitempty" doc:"the withdrawal is open and repeats this disbursement, for which no return counts any more"`
	AccountOwes string `json:"account_owes,omitempty" doc:"sum of the lost payouts, debits and corrections that the account owes, or the treasury for a payee; until they are debited, an open withdrawal cannot be paid"`
	TakenBy     string `json:"taken_by,omitempty" doc:"the admin who has taken its latest transfer to the bank; absent if nobody has stated that, as before protocol version 4"`
	Document    string `json:"document,omitempty" doc:"ID of that admin's file or list"`
	NotTaken    bool   `json:"not_taken,omitempty" doc:"the withdrawal is sent, and no admin has taken its transfer although the protocol version has takes; the bank may have it all the same"`
	HeldBack    bool   `json:"held_back,omitempty" doc:"the withdrawal is open, and an undecided debit of the bank may have paid it; until that is decided, it gets no reference and no take"`
	HeldBy      string `json:"held_by,omitempty" enum:"set_account,debit,correct" doc:"the withdrawal is open, and no file gets it while this command waits for the admins' delay"`
	Requested   Moment `json:"requested"`
	Changed     Moment `json:"changed"`

	Purpose    *Purpose    `json:"purpose,omitempty" doc:"the withdrawal is open, and its disbursement has invoice numbers or may pay an invoice twice"`
	Returned   *Return     `json:"returned,omitempty" doc:"it came back after it was recorded as paid"`
	Correction *Correction `json:"correction,omitempty" doc:"the row is owed to a payer inside the cluster, and has nothing to do with the bank"`
}

// TakeClause says who has a transfer that waits for the bank. It is "" for other withdrawals, and before protocol version 4.
func (w Withdrawal) TakeClause() string {
	switch {
	case w.NotTaken:
		return "not taken"
	case w.TakenBy == "" || w.State != "sent":
		return ""
	}
	return fmt.Sprintf("taken by %s in %+q", w.TakenBy, w.Document)
}

// MayPrecede reports whether the withdrawal may have reached its state before an activation. The list is the
// response to about="protocol N"; if it is empty, that cannot be excluded.
func (w Withdrawal) MayPrecede(activation Receipts) bool {
	return len(activation.Receipts) == 0 || w.Changed.At <= activation.Receipts[0].At
}

// StateOwed is the state of a lost payout that has no withdrawal yet.
const StateOwed = "owed"

// Pause is a pause of payments that is in force.
type Pause struct {
	Scope  string `json:"scope" enum:"treasury,all"`
	By     string `json:"by,omitempty" doc:"the admin who paused; absent if an alarm did"`
	Alarm  string `json:"alarm,omitempty" doc:"the alarm that paused"`
	Since  int64  `json:"since,omitempty" doc:"unix ms"`
	Reason string `json:"reason,omitempty"`
	Ends   string `json:"ends" doc:"how the pause ends"`
}

// BankTransfer is the payment of a finalized disbursement to a recipient outside the cluster. The
// recipient is paid only once its state is paid, and unless it is returned.
type BankTransfer struct {
	State     string `json:"state" enum:"requested,sent,unknown,failed,paid,recalled" doc:"requested: it is still to be made"`
	Reference string `json:"reference,omitempty"`
	At        int64  `json:"at" doc:"when it reached this state, unix ms; 0 if it was recalled before any transfer"`

	Returned *Return `json:"returned,omitempty" doc:"it came back after it was recorded as paid"`
}

// Payout is one payment outside the cluster.
type Payout struct {
	Reference  string     `json:"reference" doc:"in lower case, with single spaces"`
	Withdrawal Withdrawal `json:"withdrawal" doc:"as it is now; if it was paid again later, it has another reference"`
}

// Payouts is a page of payments outside the cluster, by reference.
type Payouts struct {
	Page
	Payouts []Payout `json:"payouts"`
}

// Deposit is money received from outside the cluster.
type Deposit struct {
	Leaf      Uint64 `json:"leaf" doc:"its receipt: /v1/receipts/{leaf}"`
	At        int64  `json:"at" doc:"when it was recorded, unix ms"`
	Account   string `json:"account"`
	Amount    string `json:"amount" doc:"minor units"`
	Reference string `json:"reference" doc:"as it was recorded"`
}

// Deposits has the deposit with a reference or nothing, or a page of all deposits, by reference.
type Deposits struct {
	Facts
	Deposits []Deposit `json:"deposits"`
	Next     string    `json:"next,omitempty" doc:"pass it as after= to get the next page; absent on the last page"`
}

// Withdrawals is a page of withdrawals, by id.
type Withdrawals struct {
	Page
	Withdrawals []Withdrawal `json:"withdrawals"`
}

// Payee is a recipient outside the cluster.
type Payee struct {
	Payee   string `json:"payee"`
	Account string `json:"account" doc:"destination of disbursements to the payee"`
	Address string `json:"address" doc:"where the money is paid; a disbursement must state the same address"`
}

// Payees is a page of payees, by name.
type Payees struct {
	Page
	Payees []Payee `json:"payees"`
}
