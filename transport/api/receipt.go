package api

import (
	"cmp"
	"slices"
)

// Happening says for people what a receipt states. Headline and detail also make a sentence without the amount.
type Happening struct {
	Sentence string `json:"sentence" doc:"what happened" example:"Sunny Roofs earned money for 24.8 kWh from meter roof-1, paid by Harbour: 2.95 EUR."`
	Headline string `json:"headline" doc:"who did what" example:"Sunny Roofs earned money"`
	Amount   string `json:"amount,omitempty" doc:"minor units, if it is about one amount"`
	Detail   string `json:"detail,omitempty" example:"for 24.8 kWh from meter roof-1, paid by Harbour"`
}

// ListedReceipt is a receipt in a list.
type ListedReceipt struct {
	Happening
	Leaf  Uint64 `json:"leaf" doc:"its leaf in the journal; /v1/receipts/{leaf} has the receipt"`
	Kind  string `json:"kind"`
	Final bool   `json:"final" doc:"whether a cosigned checkpoint covers it, so that a proof exists"`
	At    int64  `json:"at" doc:"unix ms"`
}

// Receipts is a page of receipts, the newest first.
type Receipts struct {
	Page
	Receipts []ListedReceipt `json:"receipts"`
	Notices  []ListedReceipt `json:"notices,omitempty" doc:"the notices among the same leaves; they count towards the limit"`
}

// All returns the receipts and the notices, the newest first.
func (p Receipts) All() []ListedReceipt {
	all := slices.Concat(p.Receipts, p.Notices)
	slices.SortFunc(all, func(a, b ListedReceipt) int { return cmp.Compare(b.Leaf, a.Leaf) })
	return all
}
