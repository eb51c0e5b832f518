package lineplan

import (
	"fmt"
	"strings"

	"github.com/tallyvault/tallyvault/cmd/internal/base/words"
	"github.com/tallyvault/tallyvault/treasury"
)

// named returns the row of the line that a person names: as [words.LineName] does, or by the bank's reference.
func (p *planner) named(name string) (*Row, error) {
	if p.names == nil {
		p.indexNames()
	}
	switch found := append(p.names[p.canonical(name)], p.names["reference "+name]...); len(found) {
	case 0:
		return nil, fmt.Errorf("neither the file nor the cluster has a line %q on the bank account %s: name it as the list does, such as 2027-01-31:-4.90",
			name, p.BankAccount)
	case 1:
		return p.rowOf(found[0]), nil
	default:
		return nil, fmt.Errorf("several lines have the reference %q: name one by its day and amount, such as %s", name, words.LineName(p.Ledger.Money, found[0]))
	}
}

func (p *planner) indexNames() {
	lines := p.book.Of(p.BankAccount).Lines
	for _, row := range p.Rows {
		if row.stored.Revision == 0 {
			lines = append(lines, p.lineOf(row))
		}
	}
	p.names = map[string][]treasury.Line{}
	for _, n := range lines {
		for _, name := range []string{words.LineName(p.Ledger.Money, n), "reference " + n.Evidence.ID} {
			p.names[name] = append(p.names[name], n)
		}
	}
}

// canonical writes the amount in the name of a line with its sign and all its decimals, and omits the number 0.
func (p *planner) canonical(name string) string {
	day, rest, _ := strings.Cut(name, ":")
	amount, number, _ := strings.Cut(rest, ":")
	sign := "+"
	if strings.HasPrefix(amount, "-") {
		sign = "-"
	}
	minor, err := p.Ledger.Money.Parse(strings.TrimPrefix(amount, sign))
	if err != nil {
		return ""
	}
	name = day + ":" + sign + p.Ledger.Money.Plain(minor)
	if number != "" && number != "0" {
		name += ":" + number
	}
	return name
}
