package api

import (
	"strconv"
	"strings"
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

// ClaimPart is a quantity with its price.
type ClaimPart struct {
	Units  string `json:"units" doc:"in the unit of the market" example:"24.8"`
	Amount string `json:"amount" doc:"minor units"`
}

// ClaimReason is the units that were struck out for one reason.
type ClaimReason struct {
	Reason string `json:"reason"`
	ClaimPart
}

// ClaimResults divides the units of one market or one meter, as [ClaimAmounts] divides their price.
type ClaimResults struct {
	Market    string        `json:"market"`
	Unit      string        `json:"unit"`
	Claimed   ClaimPart     `json:"claimed"`
	Open      ClaimPart     `json:"open,omitzero"`
	Struck    ClaimPart     `json:"struck,omitzero"`
	Reasons   []ClaimReason `json:"reasons,omitempty" doc:"the struck units by reason"`
	Beyond    ClaimPart     `json:"beyond,omitzero"`
	Accepted  ClaimPart     `json:"accepted,omitzero"`
	Fractions string        `json:"fractions,omitempty" doc:"minor units: the fractions of one that each meter carries to its next month; below zero if those of earlier months were paid"`
	Contested ClaimPart     `json:"contested,omitzero"`
	Restored  ClaimPart     `json:"restored,omitzero" doc:"struck out until a contest was upheld; no part of struck"`
	Refunded  ClaimPart     `json:"refunded,omitzero"`
}

// Lines returns the parts that have units, with a title for people as their reason.
func (r ClaimResults) Lines() []ClaimReason {
	lines := []ClaimReason{{"Claimed", r.Claimed}}
	add := func(title string, p ClaimPart) {
		if p.Units != "" {
			lines = append(lines, ClaimReason{title, p})
		}
	}
	add("Not verified yet", r.Open)
	for _, struck := range r.Reasons {
		add("Struck out: "+strings.ReplaceAll(struck.Reason, "_", " "), struck.ClaimPart)
	}
	if earlier, is := strings.CutPrefix(r.Beyond.Units, "-"); is {
		add("Added from earlier months", ClaimPart{earlier, strings.TrimPrefix(r.Beyond.Amount, "-")})
	} else {
		add("Beyond the agreement", r.Beyond)
	}
	if r.Fractions != "" {
		lines = append(lines, ClaimReason{"Rounding, carried between months", ClaimPart{Amount: r.Fractions}})
	}
	add("Accepted", r.Accepted)
	add("Of these, restored after a contest", r.Restored)
	add("Contested now", r.Contested)
	add("Refunded after a dispute", r.Refunded)
	return lines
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

// ClaimRow is one meter of a claim.
type ClaimRow struct {
	Meter string `json:"meter"`
	ClaimResults
	Decimals uint8         `json:"decimals" doc:"a register unit is 10^-decimals of the market's unit"`
	Stage    string        `json:"stage" enum:"verifying,returned,contested,held,closed"`
	Why      string        `json:"why,omitempty" doc:"why its reading was rejected"`
	Voted    []string      `json:"voted,omitempty" doc:"the oracles that have voted on all its open readings"`
	Proposed ClaimReason   `json:"proposed,omitzero" doc:"the most open units that one of them strikes out; the reason resubmit means that one rejects them"`
	Disputes []ClaimRuling `json:"disputes,omitempty" doc:"its open contests"`
}

// ClaimRuling is an open contest, which the admins must decide.
type ClaimRuling struct {
	Dispute Uint64 `json:"dispute"`
	Units   Uint64 `json:"units" doc:"register units"`
}

// Resubmit is the verdict that rejects a row, so that its provider sends it again.
const Resubmit = "resubmit"

// ClaimRows is a page of the meters of a claim, by name.
type ClaimRows struct {
	Page
	Rows []ClaimRow `json:"rows"`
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
