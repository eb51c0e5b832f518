package banklines

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"sort"
	"strings"

	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/treasury"
)

// A Run has the days of statements that share days with each other. A statement can begin or end in the middle of a
// day, so only the two ends of a run are certain to be the ends of days.
type Run struct {
	From, Until      string
	Opening, Closing *big.Int // the bank's balances
	// Before and Within are by how much the bank's balance changes more than the lines do: since the run before, and in this one.
	Before, Within *big.Int
}

// A Gap is a time in which the recorded lines do not lead from one balance of the bank to the next.
type Gap struct {
	From, Until string
	Missing     *big.Int // the sum of the lines that would close it
}

// Describe names the gap and its likely causes.
func (g Gap) Describe(money phrase.Money) string {
	change := "rises by " + money.Amount(g.Missing.String())
	if g.Missing.Sign() < 0 {
		change = "falls by " + money.Amount(new(big.Int).Neg(g.Missing).String())
	}
	return fmt.Sprintf("from %s to %s the bank's balance %s more than the recorded lines explain: a statement is missing, or a line is recorded twice",
		g.From, g.Until, change)
}

// Gaps returns the gaps in the book of one bank account, the oldest first.
func (b Book) Gaps() (gaps []Gap) {
	runs := b.Runs()
	for i, r := range runs {
		if r.Before.Sign() != 0 {
			gaps = append(gaps, Gap{runs[i-1].Until, r.From, r.Before})
		}
		if r.Within.Sign() != 0 {
			gaps = append(gaps, Gap{r.From, r.Until, r.Within})
		}
	}
	return gaps
}

// GapsAt returns the gaps that touch some days. An older gap is no flaw of a later statement.
func (b Book) GapsAt(from, until string) []Gap {
	return slices.DeleteFunc(b.Gaps(), func(g Gap) bool { return g.Until < from || g.From > until })
}

// Runs returns the runs in the book of one bank account, the oldest first.
func (b Book) Runs() (runs []Run) {
	statements := slices.DeleteFunc(slices.Clone(b.Statements), b.isVoid)
	slices.SortStableFunc(statements, func(x, y Statement) int { return strings.Compare(x.From, y.From) })
	sum := b.sums()
	for len(statements) > 0 {
		r, n := Run{From: statements[0].From, Until: statements[0].Until, Before: new(big.Int)}, 1
		for ; n < len(statements) && statements[n].From <= r.Until; n++ {
			r.Until = max(r.Until, statements[n].Until)
		}
		var expected *big.Int // by the run before, and the lines since
		if len(runs) > 0 {
			last := runs[len(runs)-1]
			expected = new(big.Int).Sub(sum.before(r.From), sum.through(last.Until))
			expected.Add(expected, last.Closing)
		}
		r.takeEnds(statements[:n], expected, new(big.Int).Sub(sum.through(r.Until), sum.before(r.From)))
		runs, statements = append(runs, r), statements[n:]
	}
	return runs
}

// Opening returns the first day in the book of one bank account, and the bank's balance before it. The balance is nil
// if no statement has one.
func (b Book) Opening() (day string, balance *big.Int) {
	runs, sum := b.Runs(), b.sums()
	if len(runs) == 0 {
		return "", nil
	}
	day = runs[0].From
	if len(sum.days) > 0 {
		day = min(day, sum.days[0]) // of a file without balances
	}
	return day, new(big.Int).Sub(runs[0].Opening, sum.before(runs[0].From))
}

// takeEnds chooses among the balances of the first and the last day. It prefers two between which the lines lead,
// then the opening balance that is expected, and then balances at which no other statement continues.
func (r *Run) takeEnds(statements []Statement, expected, change *big.Int) {
	var openings, closings []*big.Int
	continued := map[string]int{} // closing balances less opening ones, by day and amount
	for _, s := range statements {
		if continued[s.From+s.Opening.String()]--; s.From == r.From {
			openings = append(openings, s.Opening)
		}
		if continued[s.Until+s.Closing.String()]++; s.Until == r.Until {
			closings = append(closings, s.Closing)
		}
	}
	best := -1
	for _, opening := range openings {
		for _, closing := range closings {
			within := new(big.Int).Sub(closing, opening)
			within.Sub(within, change)
			rank := rankOf(within.Sign() == 0, expected != nil && expected.Cmp(opening) == 0,
				continued[r.From+opening.String()] < 0, continued[r.Until+closing.String()] > 0)
			if rank > best || (rank == best && opening == r.Opening) { // in doubt the first opening and the last closing
				best, r.Opening, r.Closing, r.Within = rank, opening, closing, within
			}
		}
	}
	r.Before.Sub(r.Opening, cmp.Or(expected, r.Opening))
}

// rankOf orders by some merits, of which each outweighs all that follow.
func rankOf(merits ...bool) (rank int) {
	for _, has := range merits {
		if rank *= 2; has {
			rank++
		}
	}
	return rank
}

// isVoid reports whether the first line of a statement is void. Its balances were then those of a wrong file.
func (b Book) isVoid(s Statement) bool {
	first := sort.Search(len(b.Lines), func(i int) bool { return b.Lines[i].Day >= s.From })
	void := false
	for _, n := range b.Lines[first:] {
		if n.Day != s.From {
			break
		}
		if before, _ := Balances(n); before != nil && before.Cmp(s.Opening) == 0 {
			if void = n.State == treasury.LineVoid; !void {
				return false
			}
		}
	}
	return void
}

// daySums has the sum of the lines that are not void, up to the end of each day that has any.
type daySums struct {
	days []string
	sums []*big.Int
}

func (b Book) sums() (s daySums) {
	sum := new(big.Int)
	for _, n := range b.Lines {
		if n.State == treasury.LineVoid {
			continue
		}
		if len(s.days) == 0 || s.days[len(s.days)-1] != n.Day {
			sum = new(big.Int).Set(sum)
			s.days, s.sums = append(s.days, n.Day), append(s.sums, sum)
		}
		sum.Add(sum, Signed(n))
	}
	return s
}

func (s daySums) before(day string) *big.Int {
	at, _ := slices.BinarySearch(s.days, day)
	if at == 0 {
		return new(big.Int)
	}
	return s.sums[at-1]
}

func (s daySums) through(day string) *big.Int { return s.before(day + " ") }
