package payouts

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/internal/bankname"
	"github.com/tallyvault/tallyvault/internal/claim"
	"github.com/tallyvault/tallyvault/transport/api"
	"github.com/tallyvault/tallyvault/treasury"
)

// Pairs are the payers and providers with an agreement, by the digits that stand for them in a claim's reference.
type Pairs map[string]claim.Name

// PairsOf returns the pairs of agreements.
func PairsOf(agreements []api.Agreement) Pairs {
	pairs := Pairs{}
	for _, a := range agreements {
		n := claim.Name{Payer: a.Payer, Provider: a.Provider}
		_, pair := bankname.ClaimOf(n.Reference(1))
		pairs[pair] = n
	}
	return pairs
}

// ClaimOf returns the claim that a reference pays.
func (p Pairs) ClaimOf(reference string) (n claim.Name, known bool) {
	_, pair := bankname.ClaimOf(reference)
	n, known = p[pair]
	n.Month, _ = MonthOf(reference)
	return n, known
}

// Compare orders references as the file of a command does.
func (p Pairs) Compare(a, b string) int {
	ofA, _ := p.ClaimOf(a)
	ofB, _ := p.ClaimOf(b)
	return cmp.Or(cmp.Compare(ofB.Month, ofA.Month), strings.Compare(ofA.Pair(), ofB.Pair()), strings.Compare(strings.ToUpper(a), strings.ToUpper(b)))
}

// MonthOf returns the month in the reference of a claim.
func MonthOf(reference string) (month claim.Month, isClaim bool) {
	text, _ := bankname.ClaimOf(reference)
	if text == "" {
		return 0, false
	}
	month, err := claim.ParseMonth(text)
	return month, err == nil
}

// Recorded is a transfer whose reference the cluster has recorded.
type Recorded struct {
	api.Payout
	File  string     // the ID of its file or list, or ""
	Claim claim.Name // that it pays; its provider is "" for other transfers
}

// Waits reports whether the bank has not answered for the transfer.
func (r Recorded) Waits() bool {
	return r.Withdrawal.State == treasury.Sent.String() && Normal(r.Withdrawal.Reference) == r.Reference
}

// IsManual reports whether a claim's payment is no part of the SEPA file of its command. Only commands for claims mix both kinds.
func (r Recorded) IsManual() bool { return IsClaim(r.Reference) && SEPAProblem(r.Withdrawal) != "" }

// Latest returns the transfer that has repeated a failed one, or else the same.
func (r Recorded) Latest() Recorded {
	if latest := Normal(r.Withdrawal.Reference); latest != r.Reference {
		r.Reference, r.File = latest, bankname.FileOf(latest)
	}
	return r
}

// InFiles returns payouts with their files, in the order of each file. The list must have all payouts of claims, or none.
//
// Claims are in the order in which the API lists them. Release v1.1.1 has hashed them in that order, so the file that
// it wrote for one command with --month has the same ID.
func InFiles(list []api.Payout, pairs Pairs) []Recorded {
	var all, claims []Recorded
	for _, p := range list {
		r := Recorded{Payout: p, File: bankname.FileOf(p.Reference)}
		r.Claim, _ = pairs.ClaimOf(p.Reference)
		if id := p.Withdrawal.ID; IsClaim(p.Reference) && (id == fsm.PayoutID(p.Reference).String() || id == fsm.LostPayoutID(p.Reference).String()) {
			claims = append(claims, r)
		} else {
			all = append(all, r)
		}
	}
	slices.SortFunc(claims, func(a, b Recorded) int { return pairs.Compare(a.Reference, b.Reference) })
	for _, file := range words.GroupBy(claims, func(r Recorded) api.Moment { return r.Withdrawal.Requested }) {
		id := FileID(words.Each(file, func(r Recorded) string { return r.Reference }))
		for _, r := range file {
			r.File = id
			all = append(all, r)
		}
	}
	return all
}

// FileID returns the ID of the file with these references, in this order. Release v1.1.1 has the same formula.
func FileID(references []string) string {
	sum := sha256.Sum256([]byte(strings.ToUpper(strings.Join(references, ""))))
	return fmt.Sprintf("%s-%X", ClaimPrefix, sum[:12])
}
