package api

import "strings"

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
	Stated    ClaimPart     `json:"stated,omitzero" doc:"the units that the provider stated for the open readings"`
	Struck    ClaimPart     `json:"struck,omitzero"`
	Reasons   []ClaimReason `json:"reasons,omitempty" doc:"the struck units by reason"`
	Beyond    ClaimPart     `json:"beyond,omitzero" doc:"cut + forfeited - added + repriced"`
	Cut       ClaimPart     `json:"cut,omitzero" doc:"of this month: outside the dates, or above the ceiling"`
	Forfeited ClaimPart     `json:"forfeited,omitzero" doc:"of this month: above the ceiling, until a false reading or a rebase ended their waiting; no part of cut"`
	Added     ClaimPart     `json:"added,omitzero" doc:"cut in earlier months and decided in this one, at their earlier value"`
	Repriced  string        `json:"repriced,omitempty" doc:"minor units that waiting units lost, since all of a meter get the lowest of their prices"`
	Accepted  ClaimPart     `json:"accepted,omitzero"`
	Fractions string        `json:"fractions,omitempty" doc:"minor units: the fractions of one that each meter carries to its next month; below zero if those of earlier months were paid"`
	Contested ClaimPart     `json:"contested,omitzero"`
	Restored  ClaimPart     `json:"restored,omitzero" doc:"struck out until a contest was upheld; no part of struck"`
	Refunded  ClaimPart     `json:"refunded,omitzero"`
	Corrected ClaimPart     `json:"corrected,omitzero" doc:"clawed back by the admins after the release, collected or not"`
	Owed      ClaimPart     `json:"owed,omitzero" doc:"accepted - refunded - corrected, paid or not"`
}

// Lines returns the parts that have units, with a title for people as their reason.
func (r ClaimResults) Lines() []ClaimReason {
	lines := []ClaimReason{{"Claimed", r.Claimed}}
	add := func(title string, p ClaimPart) {
		if p != (ClaimPart{}) {
			lines = append(lines, ClaimReason{title, p})
		}
	}
	add("Not verified yet", r.Open)
	for _, struck := range r.Reasons {
		add("Struck out: "+strings.ReplaceAll(struck.Reason, "_", " "), struck.ClaimPart)
	}
	cut, added := r.cutAndAdded()
	add("Beyond the agreement", cut)
	add("Forfeited above the ceiling", r.Forfeited)
	add("Added from earlier months", added)
	add("Lost to the lowest price", ClaimPart{Amount: r.Repriced})
	add("Rounding, carried between months", ClaimPart{Amount: r.Fractions})
	add("Accepted", r.Accepted)
	add("Of these, restored after a contest", r.Restored)
	add("Contested now", r.Contested)
	add("Refunded after a dispute", r.Refunded)
	add("Corrected after the release", r.Corrected)
	if r.Owed != r.Accepted && r.Accepted.Units != "" {
		add("Owed", r.Owed)
	}
	return lines
}

// cutAndAdded returns these two parts. A node of an older release states only their difference, and no owed part.
func (r ClaimResults) cutAndAdded() (cut, added ClaimPart) {
	if r.Owed.Units != "" {
		return r.Cut, r.Added
	}
	if earlier, is := strings.CutPrefix(r.Beyond.Units, "-"); is {
		return ClaimPart{}, ClaimPart{earlier, strings.TrimPrefix(r.Beyond.Amount, "-")}
	}
	return r.Beyond, ClaimPart{}
}

// ClaimTotals add up some claims.
type ClaimTotals struct {
	Net       []ClaimNet   `json:"net" doc:"ascending by market"`
	Amounts   ClaimAmounts `json:"amounts"`
	Payable   string       `json:"payable"`
	Undecided int          `json:"undecided" doc:"claims that wait for a verdict, a decision or a returned row"`
}

// Lines returns the money of the totals, as for one claim.
func (t ClaimTotals) Lines() []ClaimReason {
	return Claim{Amounts: t.Amounts, Payable: t.Payable}.Lines()
}

// ClaimNet is the units of a market that were accepted, and neither refunded nor corrected.
type ClaimNet struct {
	Market string `json:"market"`
	Unit   string `json:"unit"`
	ClaimPart
}

// MonthTotals add up the claims of one month.
type MonthTotals struct {
	Month string `json:"month" example:"2026-11"`
	ClaimTotals
}

// ClaimOverview adds up monthly claims, in all and by month.
type ClaimOverview struct {
	ClaimTotals
	Months []MonthTotals `json:"months" doc:"the newest first"`
}
