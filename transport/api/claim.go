package api

import (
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
	Rehearsal           bool           `json:"rehearsal,omitempty" doc:"some of its settlements move no money"`
	Monthly             bool           `json:"monthly,omitempty" doc:"its oracles have seven days or more to vote, so people verify and pay it as a whole"`
	Rows                Uint64         `json:"rows" doc:"number of meters"`
	Returned            Uint64         `json:"returned" doc:"meters whose reading was rejected, and not sent again; their units are in no figure"`
	SubmittedAt         int64          `json:"submitted_at,omitempty" doc:"arrival of its first reading, unix ms"`
	DecidedAt           int64          `json:"decided_at,omitempty" doc:"its last verdict or end of a dispute, unix ms; absent while one is open"`
	Amounts             ClaimAmounts   `json:"amounts"`
	Results             []ClaimResults `json:"results" doc:"by market"`
	Payable             string         `json:"payable" doc:"released money without a payment, as far as the provider's account still has it"`
	Payments            []ClaimPayment `json:"payments"`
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

// ClaimAmounts are minor units. Claimed = open + struck + beyond + accepted, and the fractions of the results.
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
	Paid      string `json:"paid" doc:"confirmed by the bank"`
}

// Lines returns the amounts that are not zero, and the paid one, with a title for people as their reason.
func (a ClaimAmounts) Lines() (lines []ClaimReason) {
	for _, line := range [][2]string{
		{"Claimed", a.Claimed}, {"Accepted", a.Accepted}, {"Refunded", a.Refunded}, {"Waiting for the payer's money", a.Unfunded}, {"Held", a.Held}, {"Released", a.Released},
	} {
		if line[1] != "0" {
			lines = append(lines, ClaimReason{line[0], ClaimPart{Amount: line[1]}})
		}
	}
	return append(lines, ClaimReason{"Paid", ClaimPart{Amount: a.Paid}})
}

// ClaimPayment is a bank transfer for a claim.
type ClaimPayment struct {
	Part       int    `json:"part" doc:"from 1"`
	Withdrawal string `json:"withdrawal"`
	Reference  string `json:"reference"`
	Amount     string `json:"amount"`
	State      string `json:"state" doc:"as for withdrawals"`
}

// ClaimMonth adds up the claims of one month.
type ClaimMonth struct {
	Month   string       `json:"month"`
	Amounts ClaimAmounts `json:"amounts"`
}

// ClaimList is a page of claims, the newest month first.
type ClaimList struct {
	Page
	Claims []Claim      `json:"claims"`
	Months []ClaimMonth `json:"months" doc:"sums of all claims that the filter selects, on all pages"`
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
}
