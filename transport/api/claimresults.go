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
