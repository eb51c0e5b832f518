package fsm

import (
	"cmp"

	"github.com/tallyvault/tallyvault/treasury"
)

// TakeTransfers states who takes transfers to the bank, before she writes their file or list. Each transfer that
// changes hands gets a notice taken.
type TakeTransfers struct {
	Header     `doc:"States that the signer takes sent transfers to the bank in one document: either all of them or none."`
	Document   string   `json:"document" doc:"ID of the file or list. ASCII and the letters of Latin-1, at most 128 bytes"`
	Replaces   *Take    `json:"replaces" doc:"an earlier take whose document the bank never got"`
	References []string `json:"references" doc:"1 to 400 references of payouts"`
}

// Take names an admin who has transfers for the bank, and her file or list.
type Take struct {
	By       string `json:"by" form:"id"`
	Document string `json:"document"`
}

func (b *TakeTransfers) checkForm() *Refusal {
	if len(b.References) == 0 || len(b.References) > MaxPayouts {
		return limitExceeded("references", MaxPayouts)
	}
	if checkReference(b.Document) != nil {
		return outOfRange("document")
	}
	for _, reference := range b.References {
		if refusal := checkReference(reference); refusal != nil {
			return refusal
		}
	}
	return nil
}

// apply writes a notice for each transfer, since one for all would not fit a leaf.
func (b *TakeTransfers) apply(a *apply, _ *Command, key *Key) ([]Field, *Refusal) {
	if refusal := b.checkForm(); refusal != nil {
		return nil, refusal
	}
	take, replaces := treasury.Take{By: key.Principal, Document: b.Document}, treasury.Take(*cmp.Or(b.Replaces, new(Take)))
	changed, refused := a.s.book.Take(take, replaces, b.References)
	if refused != nil {
		return nil, fromTreasury(refused)
	}

	for _, w := range changed {
		facts := []Field{{"withdrawal", w.ID.String()}, {"reference", w.Reference}, {"by", take.By}, {"document", take.Document}}
		if w.Taken != (treasury.Take{}) {
			facts = append(facts, Field{"replaces_by", w.Taken.By}, Field{"replaces", w.Taken.Document})
		}
		a.notice(NoticeTaken, facts...)
	}
	return []Field{{"document", take.Document}, {"by", take.By}, number("taken", uint64(len(changed)))}, nil
}
