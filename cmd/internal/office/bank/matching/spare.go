package matching

import (
	"cmp"
	"math/big"
	"slices"
	"time"
)

// spareDeposits are those that stand for no movement, the oldest first. They may be about one under another reference.
type spareDeposits struct {
	*matcher
	byAccount map[string][]*Record // "" has all
	equal     map[string][]*Record // by account and amount
	days      map[*Record]time.Time
}

func (m *matcher) spare() spareDeposits {
	s := spareDeposits{m, map[string][]*Record{}, map[string][]*Record{}, map[*Record]time.Time{}}
	isSpare := func(d *Record) bool { return m.holders[d] == nil }
	for _, d := range m.deposits {
		// If its movement is also recorded by its day, it is about another payment with that reference.
		if r := m.holders[d]; r != nil && (len(r.References) == 0 || !slices.ContainsFunc(m.ofItsDay(r), isSpare)) {
			continue
		}
		if part := derivedForm.FindStringSubmatch(normal(d.name())); part != nil {
			s.days[d], _ = time.Parse(time.DateOnly, part[1])
		}
		for _, account := range []string{"", d.Account} {
			s.byAccount[account] = append(s.byAccount[account], d)
			s.equal[account+" "+d.Amount.String()] = append(s.equal[account+" "+d.Amount.String()], d)
		}
	}
	return s
}

// ofItsDay returns the deposits whose references have the day, the amount and the account of a movement.
func (m *matcher) ofItsDay(r *Result) []*Record {
	family := normal(m.derived(r, r.Date))
	return slices.Concat(m.byReference[family], m.derivedRecords.identified[family])
}

// since returns the end of a list, with the deposits that were recorded at a time or later.
func since(list []*Record, from time.Time) []*Record {
	i, _ := slices.BinarySearchFunc(list, from, func(d *Record, from time.Time) int { return cmp.Or(d.At.Compare(from), 1) })
	return list[i:]
}

// like returns a deposit with the amount of a credit, or several in a row that add up to it. It prefers one that no
// other credit is like. Nobody knows which of them it is about, so each needs a decision.
func (s spareDeposits) like(r *Result) (found []*Record) {
	if r.Date.Day() <= 12 && len(r.References) == 0 { // a file can have its day and month the other way round
		swapped := time.Date(r.Date.Year(), time.Month(r.Date.Day()), int(r.Date.Month()), 0, 0, 0, 0, time.UTC)
		family := normal(s.derived(r, swapped))
		for _, d := range slices.Concat(s.byReference[family], s.derivedRecords.identified[family]) {
			if !s.taken[d] && !d.isOfOther(r) {
				return []*Record{d}
			}
		}
	}
	found = s.withAmount(r, r.account, r.Amount, r.account == "")
	if found == nil && r.Sent != nil {
		found = s.withAmount(r, r.account, r.Sent, false)
	}
	if found == nil && r.Sum != nil {
		found = s.withAmount(r, "", r.Sum.Amount, false)
	}
	if found == nil && (r.Batch || r.Plain || r.account == "") {
		return s.run(r)
	}
	return found
}

// withAmount returns a deposit of an account, or of any, that can be about a credit. With older, it may be older than that.
func (s spareDeposits) withAmount(r *Result, account string, amount *big.Int, older bool) (found []*Record) {
	from := r.Date.Add(-shift)
	if older || s.Expected != nil {
		from = r.Date.Add(-nearby)
	}
	seen := 0
	for _, d := range since(s.equal[account+" "+amount.String()], from) {
		if !s.possible(d, r, older) {
			continue
		}
		if found, seen = []*Record{d}, seen+1; !s.taken[d] || seen == compared {
			break
		}
	}
	return found
}

// possible reports whether the time of a deposit, or the day in its reference, fits a credit.
func (s spareDeposits) possible(d *Record, r *Result, older bool) bool {
	if on, named := s.days[d]; named {
		return on.Sub(r.Date).Abs() <= shift && !d.isOfOther(r)
	}
	return older || inTime(d, r) || s.Expected != nil && s.Expected(d)
}

// compared bounds the records that one movement is compared with by its amount alone.
const compared = 1_000

// run returns deposits in a row that add up to a credit. A notification has the parts of a sum with references of their own.
func (s spareDeposits) run(r *Result) []*Record {
	account := r.account
	if r.Batch {
		account = ""
	}
	list := since(s.byAccount[account], r.Date.Add(-early))
	list = list[:min(len(list), compared)]
	sum, begin := new(big.Int), 0
	for end, d := range list {
		// Rows without references are no parts, unless the credit is known to be a sum.
		if _, row := s.days[d]; row && account != "" || !s.possible(d, r, false) {
			sum, begin = sum.SetInt64(0), end+1
			continue
		}
		for sum.Add(sum, d.Amount); sum.Cmp(r.Amount) > 0; begin++ {
			sum.Sub(sum, list[begin].Amount)
		}
		if end > begin && sum.Cmp(r.Amount) == 0 {
			return list[begin : end+1]
		}
	}
	return nil
}
