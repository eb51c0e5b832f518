package agreement

import (
	"crypto/sha256"
	"io"
	"iter"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"lukechampine.com/uint128"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/signing"
	"github.com/tallyvault/tallyvault/cmd/internal/office/entered"
	"github.com/tallyvault/tallyvault/cmd/internal/office/table"
	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/unit"
	"github.com/tallyvault/tallyvault/oracle"
)

// none is the word that removes an end, a ceiling, a document or an account.
const none = "none"

// line parses the cells of a line. Empty ones give zero.
func (p *plan) line(d *draft, r row) line {
	l := line{fsm.AgreementLine{Market: r.cells[marketCell], From: p.instant(d, r, fromCell), Until: p.instant(d, r, untilCell)}, r}
	m, known := p.markets[l.Market]
	if !known && (p.node != nil || !oracle.ValidID(l.Market)) {
		p.problem(r, marketCell, "there is no such market%s", p.hint(l.Market, maps.Keys(p.markets), "tallyvault market list"))
	} else if r.has(priceCell) && !r.is(priceCell, "market") {
		ofMarket := uint64(m.UnitPrice)
		if m.Series != nil { // the review compares the price with the steps
			ofMarket = 0
		}
		l.UnitPrice = new(p.price(r, m.Unit, ofMarket))
	}
	return l
}

// hint returns the names that a person probably meant, or else another next step.
func hint(typed string, known []string, otherwise string) string {
	if similar := words.Similar(typed, known); similar != nil {
		return "; did you mean " + phrase.List(similar, "or") + "?"
	}
	return ": " + otherwise
}

// hintedProblems is the number of problems that get a search for similar names. A refusal shows only the first ones.
const hintedProblems = 4 * words.ShownProblems

// hint is [hint] for a problem of the plan. Each search compares all known names, so only the first problems get one.
func (p *plan) hint(typed string, known iter.Seq[string], otherwise string) string {
	if len(p.problems) >= hintedProblems {
		return hint(typed, nil, otherwise)
	}
	return hint(typed, slices.Sorted(known), otherwise)
}

// perUnit matches a text that says for which unit a price is.
var perUnit = regexp.MustCompile(`(?i)/|\bper\b`)

// price parses a price. The cell and the column "unit" may both name its unit, and must then agree.
// Without a unit, a price that is far from the market's was probably meant for another one.
func (p *plan) price(r row, marketUnit string, ofMarket uint64) uint64 {
	text, per := r.cells[priceCell], r.cells[unitCell]
	if per != "" && !perUnit.MatchString(per) {
		per = "/" + per
	}
	number, own := entered.SplitQuantity(text)
	if per != "" && (own == "" || strings.EqualFold(own, p.money.Symbol)) {
		text = number + " " + per
	}
	price, err := r.origin().Price(text, p.money, marketUnit)
	if same, other := r.origin().Price(number+" "+per, p.money, marketUnit); per != "" && err == nil && (other != nil || same != price) {
		p.problem(r, unitCell, "the price %q has another unit", text)
	}
	if err != nil {
		p.problem(row{r.line, nil}, priceCell, "%v", err)
	} else if low := min(price, ofMarket); low > 0 && max(price, ofMarket)/low >= 100 && !perUnit.MatchString(text) {
		p.warn("The price %s%s is read as %s, but market %s pays %s. If it is for another unit, write that behind it, after a slash.",
			text, r.where(), unit.Price(p.money, price, marketUnit), r.cells[marketCell], unit.Price(p.money, ofMarket, marketUnit))
	}
	p.checkTerms(r, priceCell, fsm.SetAgreement{Lines: []fsm.AgreementLine{{Market: "m", UnitPrice: &price}}})
	return price
}

// checkTerms notes a value that is beyond the limits of the rules.
func (p *plan) checkTerms(r row, cell int, b fsm.SetAgreement) {
	if b.Payer, b.Provider, b.Version = "p", "p", 1; b.Agreement().Validate() != nil {
		p.problem(r, cell, "this is more than an agreement can hold")
	}
}

// instant parses the start or the end of a line.
func (p *plan) instant(d *draft, r row, cell int) int64 {
	read := p.calendar.Begin
	if cell == untilCell {
		read = p.calendar.End
	}
	switch {
	case !r.has(cell), cell == untilCell && (r.is(cell, none) || r.is(cell, "no end")):
		return 0
	case r.is(cell, "now") && d.inUse:
		return p.afterSignatures()
	}
	at, err := read(r.cells[cell])
	if err != nil {
		p.problem(r, cell, "%v", err)
	}
	return at
}

// afterSignatures returns the earliest time that is certain not to be past when a command takes effect: its expiry.
// It shortens the usual lifetime of a week.
func (p *plan) afterSignatures() int64 {
	if !p.c.IsSet("valid-for") {
		life := "1h"
		if signing.ModeOf(p.c).Submit {
			life = "10m"
		}
		_ = p.c.Set("valid-for", life) // it is a duration
	}
	at := p.calendar.Now.Add(p.c.Duration("valid-for") + time.Second).Truncate(time.Second).UnixMilli()
	p.warn("The agreement is in use and cannot be backdated, so \"now\" is %s. All admins must sign until then; --valid-for changes that.", words.Time(at))
	return at
}

func (p *plan) ceiling(r row) *fsm.Amount {
	if r.is(ceilingCell, none) || r.is(ceilingCell, "no limit") {
		return nil
	}
	number, symbol := entered.SplitQuantity(r.cells[ceilingCell])
	if r.origin() == entered.FromSheet {
		number = table.WithoutNoise(number, int(p.money.Decimals))
	}
	minor, err := words.ParseAmount(number, p.money)
	switch {
	case symbol != "" && !strings.EqualFold(symbol, p.money.Symbol):
		p.problem(r, ceilingCell, "want an amount of %s, or none", p.money.Symbol)
	case strings.HasPrefix(number, "0") && strings.Trim(number, "0.") == "": // all further units wait
		return new(fsm.Amount)
	case err != nil:
		p.problem(row{r.line, nil}, ceilingCell, "%v", err)
	default:
		amount, err := uint128.FromString(minor)
		if err != nil {
			amount = uint128.Max
		}
		p.checkTerms(r, ceilingCell, fsm.SetAgreement{Lines: []fsm.AgreementLine{{Market: "m"}}, Ceiling: &amount})
		return &amount
	}
	return nil
}

// document returns the hash of a contract.
func (p *plan) document(r row) (sum [32]byte) {
	if r.is(documentCell, none) || envelope.ParseHex(sum[:], strings.ToLower(r.cells[documentCell])) == nil {
		return sum
	}
	hash := sha256.New()
	file, err := shell.Files(p.c).Open(p.path(r, documentCell))
	if err == nil {
		defer file.Close() //nolint:errcheck // it was only read
		_, err = io.Copy(hash, file)
	}
	if err != nil {
		p.problem(r, documentCell, "want the file of the contract, or its SHA-256: %v", err)
	}
	return [32]byte(hash.Sum(nil))
}

// path returns the file that a cell names. Those of a sheet lie beside it.
func (p *plan) path(r row, cell int) string {
	if path := r.cells[cell]; filepath.IsAbs(path) || path == flagRow(p.c).cells[cell] {
		return path
	}
	return filepath.Join(filepath.Dir(p.sheet), r.cells[cell])
}
