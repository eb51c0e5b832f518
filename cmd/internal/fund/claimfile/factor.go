package claimfile

import (
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/doubt"
	"github.com/tallyvault/tallyvault/cmd/internal/base/lazyregexp"
)

// A meter behind a current transformer shows a fraction of the energy. A sheet then has a factor, and its energy may
// or may not include it.

var (
	factorWords = listOf("multipl- mf ct wandler-")
	// ratioWords name a factor only in a title with no other subject, unlike Power factor.
	ratioWords   = listOf("ratio factor faktor facteur fator coefficient")
	ratioFillers = listOf("meter billing reading scale scaling transformer current pt vt de")

	// factorCell matches 40, 2.5, x40 and 200/5.
	factorCell = lazyregexp.New(`^[x×]?(\d{1,9}(?:\.\d{1,9})?)(?: ?[/:] ?([1-9]\d{0,8}))?$`)
)

func (c *column) isFactorTitle() bool {
	words := c.meaning.Words
	isRatio := ratioWords.in(words) && slices.Concat(ratioWords, ratioFillers).covers(words)
	return c.meaning.Unit == "" && (isRatio || factorWords.in(words))
}

// factorOf returns the number in a cell, or nil. An empty cell is 1.
func factorOf(cell string) *big.Rat {
	if cell == "" {
		return big.NewRat(1, 1)
	}
	p := factorCell.FindStringSubmatch(strings.Replace(cell, ",", ".", 1))
	if p == nil {
		return nil
	}
	factor, _ := new(big.Rat).SetString(p[1]) // it is a number
	if factor.Sign() == 0 {
		return nil
	}
	return factor.Quo(factor, big.NewRat(int64(max(whole(p[2]), 1)), 1))
}

// multiplies reports whether a column has a factor other than 1.
func (c *column) multiplies() bool {
	return slices.ContainsFunc(c.distinct(), func(cell string) bool {
		factor := factorOf(cell)
		return factor != nil && factor.Cmp(big.NewRat(1, 1)) != 0
	})
}

// findFactor takes a column that turns the growth of the counters into the energy. It asks about any other factor.
func (s *sheet) findFactor() error {
	if s.factor != nil {
		return nil
	}
	if s.used != nil && s.opening != nil && s.closing != nil {
		for _, c := range s.free(s.isIncludedFactor) {
			s.includedFactor, c.taken = c, true
			return nil
		}
	}
	factors := s.free(func(c *column) bool { return c.isFactorTitle() && c.multiplies() })
	if len(factors) == 0 {
		return nil
	}
	return doubt.Ask(fmt.Sprintf("the column %s may multiply the values", factors[0]),
		doubt.With("factor-column", factors[0].flag).Means("it does"),
		doubt.With("ignore-column", factors[0].flag).Means("the values are the energy"))
}

// isIncludedFactor reports whether most rows with a factor other than 1 have it in their energy.
func (s *sheet) isIncludedFactor(c *column) bool {
	if c.kind == harmless && !c.isFactorTitle() || !c.multiplies() {
		return false
	}
	rows, fitting := 0, 0
	for i, at := range s.sample {
		exact := factorOf(c.of(s.Rows[at]))
		if exact == nil {
			return false
		}
		factor, _ := exact.Float64()
		if growth := s.closing.at(i) - s.opening.at(i); factor != 1 && growth > 0 {
			rows++
			if math.Abs(growth*factor-s.used.at(i)) < noise*factor {
				fitting++
			}
		}
	}
	return 2*fitting > rows
}

// multiply applies the factor in a column to some numbers of a row. The column and the numbers may be nil.
func (s *sheet) multiply(c *column, at int, numbers ...*big.Rat) error {
	if c == nil {
		return nil
	}
	list, err := c.quantities()
	if err != nil {
		return err
	}
	factor := factorOf(list.Rows[at].Cells[0])
	if factor == nil {
		return fmt.Errorf("%.40q in the column %s is no factor: write it like 40 or 200/5", c.of(s.Rows[at]), c)
	}
	for _, number := range numbers {
		if number != nil {
			number.Mul(number, factor)
		}
	}
	return nil
}
