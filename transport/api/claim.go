package api

import (
	"slices"
	"strconv"
	"time"
)

// KindClaim names a claim in a refusal.
const KindClaim = "claim"

// The stages of a claim, in their usual order.
const (
	ClaimVerifying = "verifying" // readings wait for the votes of the oracles
	ClaimReturned  = "returned"  // readings were rejected, and the provider can send them again
	ClaimContested = "contested"
	ClaimUnfunded  = "unfunded"
	ClaimHeld      = "held"
	ClaimPayable   = "payable"
	ClaimSent      = "sent"
	ClaimPaid      = "paid"
	ClaimClosed    = "closed" // nothing is left to pay
)

// Claim is the readings of a payer and a provider that were measured in one month, with what became of them.
type Claim struct {
	Payer               string         `json:"payer"`
	Provider            string         `json:"provider"`
	Month               string         `json:"month" doc:"in UTC, with the first instant of the next one" example:"2026-11"`
	PayerDisplayName    string         `json:"payer_display_name,omitempty"`
	ProviderDisplayName string         `json:"provider_display_name,omitempty"`
	Stage               string         `json:"stage" enum:"verifying,returned,contested,unfunded,held,payable,sent,paid,closed"`
	Sentence            string         `json:"sentence" doc:"what the claim waits for"`
	Actor               string         `json:"actor,omitempty" doc:"who can act"`
	Command             string         `json:"command,omitempty" doc:"the next command to run"`
	Needs               []string       `json:"needs,omitzero" doc:"while it is verified: the oracles without whose vote a row cannot reach its quorum"`
	Rehearsal           bool           `json:"rehearsal,omitempty" doc:"some of its settlements move no money"`
	Monthly             bool           `json:"monthly,omitempty" doc:"its oracles have seven days or more to vote, so people verify and pay it as a whole"`
	Rows                Uint64         `json:"rows" doc:"number of meters"`
	Returned            Uint64         `json:"returned" doc:"meters whose reading was rejected or cannot count, and was not sent again; their units are in no figure"`
	SubmittedAt         int64          `json:"submitted_at,omitempty" doc:"arrival of its first reading, unix ms"`
	DecidedAt           int64          `json:"decided_at,omitempty" doc:"its last verdict or end of a dispute, unix ms; absent while one is open"`
	Amounts             ClaimAmounts   `json:"amounts"`
	Results             []ClaimResults `json:"results" doc:"by market"`
	Payable             string         `json:"payable" doc:"its part of the provider's balance: released, and neither paid nor set off"`
	Payments            []ClaimPayment `json:"payments" doc:"without those that came back after they were paid"`
	Returns             []ClaimPayment `json:"returns,omitempty" doc:"transfers that came back after they were recorded as paid"`
	Failures            []ClaimFailure `json:"failures,omitempty" doc:"the references under which a payment has failed or was rejected, the oldest of each part first"`
	SetOffs             []ClaimSetOff  `json:"set_offs,omitempty" doc:"the amount that is set off, by cause"`
	NextPart            int            `json:"next_part,omitempty" doc:"the part after the highest one whose reference is used; signers accept no other"`
}

// Name returns the name of the claim, such as grant/sola/2026-11.
func (c Claim) Name() string { return c.Payer + "/" + c.Provider + "/" + c.Month }

// Days returns the time from the claim to its last decision, such as "3.5", or "" while that is open.
func (c Claim) Days() string {
	if c.DecidedAt == 0 || c.SubmittedAt == 0 {
		return ""
	}
	return strconv.FormatFloat(float64(c.DecidedAt-c.SubmittedAt)/float64(24*time.Hour.Milliseconds()), 'f', 1, 64)
}

// ClaimAmounts are minor units. Nodes of v1.1.1 state none from Owed on.
//
//	claimed = open + struck + beyond + accepted, and the fractions of the results
//	owed = accepted - refunded - corrected
//	owed = rehearsed + fee + unfunded + held + the claim's payable + sent + paid + set off - overpaid
type ClaimAmounts struct {
	Claimed   string `json:"claimed"`
	Open      string `json:"open" doc:"waits for the verdict"`
	Struck    string `json:"struck"`
	Beyond    string `json:"beyond" doc:"outside the dates or above the ceiling; below zero if units of earlier months were credited"`
	Accepted  string `json:"accepted" doc:"with the fee, and before refunds"`
	Contested string `json:"contested" doc:"in open disputes"`
	Refunded  string `json:"refunded"`
	Unfunded  string `json:"unfunded" doc:"waits for the payer's money"`
	Held      string `json:"held" doc:"for the provider, until the dispute windows end"`
	Released  string `json:"released" doc:"for the provider, paid or not"`
	Paid      string `json:"paid" doc:"confirmed by the bank, and not returned"`

	Owed      string `json:"owed,omitempty" doc:"accepted, less refunded and corrected"`
	Corrected string `json:"corrected,omitempty" doc:"clawed back after the dispute window, collected or not"`
	Forfeited string `json:"forfeited,omitempty" doc:"waited above the ceiling, and was lost by a false reading or a rebase"`
	Rehearsed string `json:"rehearsed,omitempty" doc:"owed in a rehearsal, so no money moves"`
	Fee       string `json:"fee,omitempty" doc:"the treasury's part"`
	Sent      string `json:"sent,omitempty" doc:"in transfers that the bank has not confirmed, or that failed and are not recalled"`
	SetOff    string `json:"set_off,omitempty" doc:"left the provider's account in another way than by a payment of this claim"`
	Overpaid  string `json:"overpaid,omitempty" doc:"paid or payable above the owed amount; the provider's other money or other claims cover it"`
	Recovered string `json:"recovered,omitempty" doc:"the part of corrected that the payer has got back; absent without a correction, and from nodes before v1.3.0"`
}

// Lines returns the amounts that are not zero, and the paid one, with a title for people as their reason.
func (a ClaimAmounts) Lines() []ClaimReason {
	return Claim{Amounts: a}.Lines()
}

// claimLines collects amounts with their titles.
type claimLines []ClaimReason

// add leaves out an amount of zero.
func (l *claimLines) add(title, amount string) {
	if amount != "" && amount != "0" {
		*l = append(*l, ClaimReason{title, ClaimPart{Amount: amount}})
	}
}

// Lines returns the amounts of a claim that are not zero, and the paid one, with a title for people as their reason.
func (c Claim) Lines() []ClaimReason {
	var lines claimLines
	a := c.Amounts
	lines.add("Claimed", a.Claimed)
	lines.add("Forfeited", a.Forfeited)
	lines.add("Accepted", a.Accepted)
	lines.add("Refunded", a.Refunded)
	lines.add("Corrected", a.Corrected)
	lines.add("Recovered", a.Recovered)
	lines.add("Released", a.Released)
	if a.Owed != "" && a.Accepted != "0" {
		lines = append(lines, ClaimReason{"Owed", ClaimPart{Amount: a.Owed}})
	}
	return append(lines, c.OwedLines()...)
}

// OwedLines returns the last of the [Claim.Lines]. Their sum is the owed amount, if the overpaid one is subtracted.
func (c Claim) OwedLines() []ClaimReason {
	var lines claimLines
	a := c.Amounts
	lines.add("Rehearsed, without money", a.Rehearsed)
	lines.add("Fee", a.Fee)
	lines.add("Waiting for the payer's money", a.Unfunded)
	lines.add("Held", a.Held)
	lines.add("Payable", c.Payable)
	if len(c.SetOffs) == 0 {
		lines.add("Set off", a.SetOff)
	}
	for _, s := range c.SetOffs {
		lines.add("Set off: "+s.Words(), s.Amount)
	}
	lines.add("Sent", a.Sent)
	lines = append(lines, ClaimReason{"Paid", ClaimPart{Amount: a.Paid}})
	lines.add("Overpaid", a.Overpaid)
	return lines
}

// HasVerdict reports whether a row of a claim is settled, so that the claim has a proof.
func (c Claim) HasVerdict() bool {
	allOpen := c.Amounts.Open == c.Amounts.Claimed && c.Stage == ClaimVerifying
	return !allOpen && c.Returned != c.Rows
}

// ClaimPayment is a bank transfer for a claim.
type ClaimPayment struct {
	Part       int    `json:"part" doc:"from 1"`
	Withdrawal string `json:"withdrawal"`
	Reference  string `json:"reference"`
	Amount     string `json:"amount"`
	State      string `json:"state" doc:"as for withdrawals"`
	Returned   string `json:"returned,omitempty" doc:"only in returns: the amount that came back"`
}

// ClaimFailure is a reference under which a payment has not arrived.
type ClaimFailure struct {
	Part      int    `json:"part"`
	Reference string `json:"reference"`
}

// StateOf describes the state of a payment for people, with the references under which it has failed before.
func (c Claim) StateOf(p ClaimPayment) string {
	text := p.State
	switch {
	case p.Returned != "":
		text = "came back after it was recorded as paid"
	case p.State == "sent":
		text = "not confirmed by the bank yet"
	case p.State == "recalled" && slices.Contains(c.Failures, ClaimFailure{p.Part, p.Reference}):
		text = "failed, and recalled"
	}
	for _, f := range c.Failures {
		if f.Part == p.Part && f.Reference != p.Reference {
			text += "; failed before as " + f.Reference
		}
	}
	return text
}

// Transfers returns the payments and the returns of a claim, ascending by part.
func (c Claim) Transfers() []ClaimPayment {
	all := slices.Concat(c.Payments, c.Returns)
	slices.SortStableFunc(all, func(a, b ClaimPayment) int { return a.Part - b.Part })
	return all
}

// ClaimSetOff is money of a claim that has left the provider's account for another cause than its payment.
type ClaimSetOff struct {
	Cause  string `json:"cause" enum:"withdrawal,payout,debit,fine,bond,correction,overpayment,shortfall"`
	Claim  string `json:"claim,omitempty" doc:"the claim that was corrected or overpaid, if it has the same payer"`
	Amount string `json:"amount"`
}

// Words describes the cause for people.
func (s ClaimSetOff) Words() string {
	switch {
	case s.Claim != "":
		return s.Cause + " of " + s.Claim
	case s.Cause == "payout":
		return "payout under another reference"
	case s.Cause == "shortfall":
		return "shortfall of a returned transfer"
	}
	return s.Cause
}

// ClaimAccount divides the balance of a provider. Balance = payable + other.
type ClaimAccount struct {
	Provider    string            `json:"provider"`
	Payable     string            `json:"payable" doc:"of all its claims, to all payers"`
	Other       string            `json:"other" doc:"money that belongs to no claim"`
	Withdrawals []ClaimWithdrawal `json:"withdrawals,omitempty" doc:"open withdrawals that have taken money of monthly claims"`
}

// ClaimWithdrawal is the money that an open withdrawal has taken from one claim.
type ClaimWithdrawal struct {
	Withdrawal string `json:"withdrawal"`
	Claim      string `json:"claim"`
	Amount     string `json:"amount"`
}

// ClaimMonth adds up the claims of one month.
type ClaimMonth struct {
	Month   string       `json:"month"`
	Amounts ClaimAmounts `json:"amounts"`
}

// ClaimList is a page of claims, the newest month first.
type ClaimList struct {
	Page
	Claims   []Claim        `json:"claims"`
	Months   []ClaimMonth   `json:"months" doc:"sums of all claims that the filter selects, on all pages"`
	Accounts []ClaimAccount `json:"accounts,omitempty" doc:"on the first page: of the selected providers whose account the reader may read"`
	Overview *ClaimOverview `json:"overview,omitempty" doc:"only on request: totals of all monthly claims that the filter selects, on all pages"`
}

// OneClaim is the answer about a single claim.
type OneClaim struct {
	Facts
	Claim
}

// Bundle proves many leaves of the journal with one checkpoint.
type Bundle struct {
	Anchor string       `json:"anchor" doc:"the receipt file of the last leaf, which has the checkpoint"`
	Leaves []BundleLeaf `json:"leaves" doc:"ascending"`
	Hashes []string     `json:"hashes" doc:"base64 of the RFC 6962 hashes of the largest subtrees without any of the leaves, from left to right"`
}

// BundleLeaf is a receipt in a bundle.
type BundleLeaf struct {
	Leaf Uint64 `json:"leaf"`
	Text string `json:"text"`
}

// ClaimEvidence is a page of the receipts of a claim, with the readings that they cite.
type ClaimEvidence struct {
	Page
	Bundle   Bundle          `json:"bundle"`
	Commands []SignedCommand `json:"commands"`
	Readings []Reading       `json:"readings" doc:"with their text, if their command also has readings of others"`
	More     *Bundle         `json:"more,omitempty" doc:"only on request: receipts that verifiers of v1.1.1 would refuse or misread. The other bundle may then be empty"`
	// Checkpoint is the one for which the nodes can seal these receipts.
	Checkpoint string `json:"checkpoint,omitempty" doc:"only on request: a signed note. Pass its size when you request further pages"`
}

// ClaimSeal is one node's statement that a claim had exactly some receipts at a checkpoint.
type ClaimSeal struct {
	At        int64  `json:"at" doc:"unix ms at which the checkpoint was cut"`
	Count     Uint64 `json:"count" doc:"of the receipts"`
	Leaves    string `json:"leaves" doc:"hex of the SHA-256 of their leaf numbers, ascending and each on a line"`
	Units     string `json:"units" doc:"a line for each market of the claim: its id, a space and its present unit"`
	Key       string `json:"key" doc:"hex of the node's cosigning key"`
	Signature string `json:"signature" doc:"hex"`
}
