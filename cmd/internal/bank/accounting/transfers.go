package accounting

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/cmd/internal/bank/payouts"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// A Transfer is a bank transfer that the cluster knows by its reference.
type Transfer struct {
	Reference string    `json:"reference"`
	Party     string    `json:"party"`
	State     string    `json:"state"` // deposited, or the state of the payout
	Receipt   string    `json:"receipt"`
	Amount    string    `json:"amount"` // minor units, below zero for a payout
	At        time.Time `json:"at"`
	// Archived is set if the receipt is in the journal of the cluster before a migration.
	Archived bool `json:"archived,omitempty"`

	payout  string // id of the withdrawal
	account string // in the ledger
	minor   *big.Int
}

// cameIn is the state of a transfer that came in.
const cameIn = "deposited"

// note keeps the bank transfer of a receipt. Its last state counts.
func (b *Books) note(leaf string, at time.Time, receipt any) {
	t := &Transfer{Receipt: leaf, At: at}
	switch r := receipt.(type) {
	case *fsm.ThresholdReceipt:
		if r.Command != fsm.TypeDeposit.String() {
			return
		}
		t.State, t.Amount = cameIn, r.Fact("amount")
	case *fsm.WithdrawalReceipt:
		if r.Reference == "" || r.State == treasury.Recalled.String() {
			return
		}
		t.State, t.Amount, t.payout = r.State, "-"+r.Amount.String(), r.Withdrawal.String()
	default:
		return
	}
	t.account, t.Reference, t.Party = describe(receipt).party, describe(receipt).reference, b.describe(receipt).party
	b.keep(t)
}

func (b *Books) keep(t *Transfer) {
	t.minor, _ = new(big.Int).SetString(t.Amount, 10)
	b.references[t.payout+" "+bare(t.Reference)] = t
}

// Continue prepares the books of a migrated cluster for [Books.Reconcile]. The bank has never seen the deposits
// that carried the balances, whose references have the prefix. So the transfers of the old cluster replace them.
func (b *Books) Continue(old []Transfer, prefix string) {
	book := func(t *Transfer, amount *big.Int) {
		if t.At.Before(b.period.From) {
			add(b.opening, posting{bank, amount})
		}
		if !b.period.ended(t.At) {
			add(b.closing, posting{bank, amount})
		}
	}
	for key, t := range b.references {
		if t.State == cameIn && strings.HasPrefix(t.Reference, prefix) {
			book(t, new(big.Int).Neg(t.minor))
			delete(b.references, key)
		}
	}
	for _, t := range old {
		t.Archived, t.State, t.account = true, cameIn, t.Party
		if t.minor, _ = new(big.Int).SetString(t.Amount, 10); t.minor.Sign() < 0 {
			t.State = treasury.Paid.String()
		}
		book(&t, t.minor)
		b.references["archived "+t.Receipt] = &t
	}
}

// lookup returns the command that shows the receipt of a transfer.
func (t *Transfer) lookup() string {
	if t.Archived {
		return "tallyvault receipt get --archive MIGRATION " + phrase.Quote(t.Receipt)
	}
	return "tallyvault explain receipt/" + phrase.Quote(t.Receipt)
}

// recorded reports whether the books of any period contain a transfer.
func (t *Transfer) recorded() bool { return t.State == cameIn || t.State == treasury.Paid.String() }

// has reports whether the books of the period contain a transfer.
func (b *Books) has(t *Transfer) bool {
	return t.recorded() && !t.At.Before(b.period.From) && !b.period.ended(t.At)
}

// inOrder returns all transfers in the order of their receipts.
func (b *Books) inOrder() []*Transfer {
	return slices.SortedFunc(maps.Values(b.references), func(s, t *Transfer) int {
		first, _ := strconv.ParseUint(s.Receipt, 10, 64)
		second, _ := strconv.ParseUint(t.Receipt, 10, 64)
		return cmp.Or(s.At.Compare(t.At), cmp.Compare(first, second), strings.Compare(s.Reference, t.Reference))
	})
}

// A candidate is what a reference on a bank statement can mean: a transfer, or all transfers of a file,
// which some banks book as one sum.
type candidate struct {
	transfers []*Transfer
	sum       *big.Int
}

// index finds references in the texts of a bank, always in the same order.
type index struct {
	candidates map[string][]candidate // by reference, in lower case and without spaces
	lengths    []int                  // of the references, the longest first
}

func indexOf(transfers []*Transfer) index {
	x := index{candidates: map[string][]candidate{}}
	files := map[string][]*Transfer{}
	for _, t := range transfers {
		reference := bare(t.Reference)
		x.candidates[reference] = append(x.candidates[reference], candidate{[]*Transfer{t}, t.minor})
		if id := payouts.FileOf(t.Reference); id != "" {
			files[bare(id)] = append(files[bare(id)], t)
		}
	}
	for id, list := range files {
		sum := new(big.Int)
		for _, t := range list {
			sum.Add(sum, t.minor)
		}
		x.candidates[id] = append(x.candidates[id], candidate{list, sum})
	}
	for reference := range x.candidates {
		if n := len(reference); n > 0 && !slices.Contains(x.lengths, n) {
			x.lengths = append(x.lengths, n)
		}
	}
	slices.SortFunc(x.lengths, func(a, b int) int { return b - a })
	return x
}

// find returns the candidates for a movement with these texts. Banks break long texts anywhere, so spaces
// do not count. But a reference ends between two digits only at a space: "wire 12" does not mention "wire 1".
func (x index) find(texts []string) (list []candidate) {
	cells := make([]spaced, len(texts))
	for i, text := range texts {
		cells[i] = newSpaced(text)
	}
	for _, n := range x.lengths {
		for _, cell := range cells {
			for begin := 0; begin+n <= len(cell.text); begin++ {
				if found := x.candidates[cell.text[begin:begin+n]]; found != nil && cell.ends(begin, n) && cell.ends(begin+n, n) {
					list = append(list, found...)
				}
			}
		}
	}
	return list
}

// spaced is a text in lower case without its spaces.
type spaced struct {
	text string
	gaps map[int]bool // places where a space was
}

func newSpaced(text string) spaced {
	s := spaced{gaps: map[int]bool{}}
	var b strings.Builder
	for _, word := range strings.Fields(strings.ToLower(text)) {
		s.gaps[b.Len()] = true
		b.WriteString(word)
	}
	s.text = b.String()
	return s
}

// shortReference is the length up to which a reference must be a word of its own.
const shortReference = 3

// ends reports whether a reference of this length can begin or end at a place.
func (s spaced) ends(at, length int) bool {
	if at == 0 || at == len(s.text) || s.gaps[at] {
		return true
	}
	before, after := s.text[at-1], s.text[at]
	if length <= shortReference {
		return !isWord(before) || !isWord(after)
	}
	return !isDigit(before) || !isDigit(after)
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }
func isWord(c byte) bool  { return isDigit(c) || c >= 'a' && c <= 'z' || c >= 0x80 }

func bare(text string) string { return newSpaced(text).text }
